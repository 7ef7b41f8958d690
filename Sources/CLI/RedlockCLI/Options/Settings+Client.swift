// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

extension Settings {
    /// The library's client for one command, of the profile that was asked for; what the user should know is told.
    ///
    /// - Throws: `CommandFailure` for settings that the library refuses.
    func makeClient(_ reporter: Reporter) throws -> any LockClient {
        guard values.isCompatible == true else { return try makeStandardClient(reporter) }
        return try prepared(reporter) {
            try CompatibleRedlockClient(endpoints: endpoints, configuration: configuration)
        }
    }

    /// The client for a command that the compatible profile has no use for.
    ///
    /// - Throws: `UsageError` if that profile was asked for, `CommandFailure` for settings that the library refuses.
    func makeStandardClient(for command: String, _ reporter: Reporter) throws -> RedlockClient {
        try requireStandardProfile(for: command)
        return try makeStandardClient(reporter)
    }

    /// - Throws: `UsageError` if the compatible profile was asked for.
    func requireStandardProfile(for command: String) throws {
        guard values.isCompatible != true else {
            throw UsageError(
                "`redlock \(command)` and --compatible are mutually exclusive: that profile has no records, "
                    + "tokens or key prefix"
            )
        }
    }

    /// There is no default server: each host would lock on its own.
    func requireServers() throws {
        guard endpoints.isEmpty else { return }
        throw UsageError(
            "no server is configured; set --redis, REDLOCK_REDIS or \"redis\" in the --config file, or start some on this "
                + "machine with `redlock local up`"
        )
    }

    private func makeStandardClient(_ reporter: Reporter) throws -> RedlockClient {
        try prepared(reporter) { try RedlockClient(endpoints: endpoints, configuration: configuration) }
    }

    private func prepared<Client: LockClient>(_ reporter: Reporter, _ make: () throws -> Client) throws -> Client {
        try requireServers()
        for warning in warnings { reporter.report(.warning(warning)) }
        do {
            let client = try make()
            for warning in client.configurationWarnings { reporter.report(.warning(warning)) }
            return client
        } catch {
            let failure = CommandFailure(error)
            guard let invalidSettingLocation else { throw failure }
            throw CommandFailure(
                exitCode: failure.exitCode,
                code: failure.code,
                "\(invalidSettingLocation): \(failure.description)"
            )
        }
    }

    /// What the library needs to know besides the addresses.
    var configuration: RedlockConfiguration { values.configuration }

    /// Calls the library, and throws its errors as this command ends with them.
    func calling<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch {
            throw CommandFailure(
                error,
                conflictExitCode: values.conflictExitCode ?? ExitStatus.conflict
            )
        }
    }

    /// Calls the library for the last time, and ends the client.
    ///
    /// Requests that slower nodes have not read when the process ends are lost: a released lock would live on there,
    /// and an acquired lock would be missing.
    func finishing<Value>(_ client: some LockClient, _ body: () async throws -> Value) async throws -> Value {
        let result: Result<Value, any Error>
        do { result = .success(try await calling(body)) } catch { result = .failure(error) }
        await client.shutdown()
        return try result.get()
    }
}

extension PartialSettings {
    var configuration: RedlockConfiguration {
        var configuration = RedlockConfiguration()
        if let nodeTimeout = nodeTimeout { configuration.nodeTimeout = nodeTimeout }
        if let connectTimeout = connectTimeout { configuration.connectTimeout = connectTimeout }
        if let tolerance = outageTolerance {
            (configuration.outageTolerance, configuration.toleratesOutageAtStart) = (tolerance, true)
        }
        configuration.optionNames = ("--node-timeout", "--connect-timeout")
        if let maximumTTL = maximumTTL { configuration.maximumTTL = maximumTTL }
        if let drift = drift { configuration.drift = drift }
        if let keyPrefix = keyPrefix { configuration.keyPrefix = keyPrefix }
        configuration.quorum = quorum
        configuration.trustsServerUptime = trustsUptime ?? false
        configuration.failoverBound = failoverBound
        configuration.acknowledgesVotes = acknowledgesVotes
        configuration.isBestEffort = isBestEffort ?? false
        configuration.assumesNoEviction = assumesNoEviction ?? false
        return configuration
    }
}

extension WaitPolicy {
    /// What `--wait` says.
    init(_ wait: Duration?) {
        switch wait {
        case nil: self = .forever
        case Duration.zero?: self = .never
        case let wait?: self = .atMost(wait)
        }
    }
}

extension LockOptions {
    /// The library's own label, and the user before it: `user@host:pid`.
    ///
    /// The environment comes first, because a lookup may ask a directory server.
    static let defaultLabel: String = {
        let environment = ProcessInfo.processInfo.environment
        let user =
            ["USER", "LOGNAME"].compactMap { environment[$0] }.first { !$0.isEmpty } ?? UserAccount.current?.name
            ?? String(geteuid())
        return "\(user)@\(RedlockConfiguration().label)"
    }()

}

extension Lease {
    /// The fencing token; nil where the profile has none.
    var token: FencingToken? { (self as? Lease<Fenced>)?.fencingToken }
}
