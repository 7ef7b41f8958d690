// SPDX-License-Identifier: Apache-2.0

import LockCore
public import Logging
import RedisTransport

extension RedlockClient {
    /// Creates a client, enrols the servers that need it, and returns when locks can be granted.
    ///
    /// It is safe at every start, from any number of processes, and needs only a quorum of the servers. Servers that are
    /// new, or have lost their data, first wait out a quarantine of about ``RedlockConfiguration/maximumTTL``.
    ///
    /// - Parameters:
    ///   - nodes: The URLs of the servers, separated by commas, as `REDLOCK_REDIS` has them.
    ///   - configuration: The client's settings.
    ///   - logger: The client's logger, which reports the end and the cause of a wait.
    /// - Throws: ``RedlockError`` with `invalidConfiguration`, or with `quorumUnavailable` and each server's reason
    ///   after ``RedlockConfiguration/outageTolerance``; `CancellationError`.
    public static func setUp(
        nodes: String,
        configuration: RedlockConfiguration = RedlockConfiguration(),
        logger: Logger = Logger(label: "redlock")
    ) async throws -> RedlockClient {
        try await RedlockClient(nodes: nodes, configuration: configuration, logger: logger).waitingForQuorum()
    }

    /// Creates a client for an array of URLs, and returns when locks can be granted; see the other form.
    public static func setUp(
        nodes: [String],
        configuration: RedlockConfiguration = RedlockConfiguration(),
        logger: Logger = Logger(label: "redlock")
    ) async throws -> RedlockClient {
        try await RedlockClient(nodes: nodes, configuration: configuration, logger: logger).waitingForQuorum()
    }

    /// Returns this client once it has a quorum, or shuts it down and throws.
    func waitingForQuorum() async throws -> RedlockClient {
        do {
            try await retrying {
                try await waitForQuarantine()
                try await requireQuorum()
            }
            return self
        } catch {
            await shutdown()
            throw error
        }
    }
}
