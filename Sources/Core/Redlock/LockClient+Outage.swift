// SPDX-License-Identifier: Apache-2.0

import LockCore

extension LockClient {
    /// Waits up to the outage tolerance for connections to a quorum, before a request that is not retried.
    package func waitForConnections() async throws {
        let engine: LockEngine = core.engine
        let end: ContinuousClock.Instant = core.runtime.now() + engine.context.configuration.outageTolerance
        try await engine.waitUntilConnected()
        while core.runtime.now() < end {
            let isOver: Bool = await engine.onLoop { engine in
                engine.nodes.reconnect()
                return engine.context.quorum.isReached(by: engine.sender.connectedNodes)
                    || engine.admission.outlook == .hopeless
            }
            if isOver { return }
            try await core.runtime.sleep(for: .milliseconds(50))
        }
    }

    /// Whether only a quarantine prevents a quorum.
    package var isQuarantined: Bool {
        get async {
            for engine in (try? await core.engines()) ?? [] where await engine.onLoop(\.admission.outlook) == .certain {
                return true
            }
            return false
        }
    }
}
