// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock

extension Settings {
    /// Creates a client of the configured profile, and reports any configuration warnings.
    ///
    /// - Throws: `CommandFailure` if the library rejects the settings.
    func makeClient(_ reporter: Reporter) throws -> any LockClient {
        guard values.isCompatible == true else { return try makeStandardClient(reporter) }
        return try makeClientReportingWarnings(reporter) {
            try CompatibleRedlockClient(endpoints: endpoints, configuration: configuration)
        }
    }

    /// Creates a client for a command that requires the standard profile.
    ///
    /// - Throws: `UsageError` if the compatible profile is selected; `CommandFailure` if the library rejects the
    ///   settings.
    func makeStandardClient(for command: String, _ reporter: Reporter) throws -> RedlockClient {
        try requireStandardProfile(for: command)
        return try makeStandardClient(reporter)
    }

    /// - Throws: `UsageError` if the compatible profile is selected.
    func requireStandardProfile(for command: String) throws {
        guard values.isCompatible != true else {
            throw UsageError(
                "`redlock \(command)` and --compatible are mutually exclusive: that profile has no records, "
                    + "tokens or key prefix"
            )
        }
    }

    /// Throws unless a server is configured.
    ///
    /// There is no default, because each host would lock on its own server.
    func requireServers() throws {
        guard endpoints.isEmpty else { return }
        throw UsageError(
            "no server is configured; set --redis, REDLOCK_REDIS or \"redis\" in the --config file, or start some on this "
                + "machine with `redlock local up`"
        )
    }

    private func makeStandardClient(_ reporter: Reporter) throws -> RedlockClient {
        try makeClientReportingWarnings(reporter) {
            try RedlockClient(endpoints: endpoints, configuration: configuration)
        }
    }

    private func makeClientReportingWarnings<Client: LockClient>(_ reporter: Reporter, _ make: () throws -> Client)
        throws -> Client
    {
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

    /// The client configuration, which excludes the server addresses.
    var configuration: RedlockConfiguration { values.configuration }

    /// Runs the body, and converts its errors to a `CommandFailure` with the appropriate exit code.
    func mappingErrors<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch {
            throw CommandFailure(
                error,
                conflictExitCode: values.conflictExitCode ?? ExitStatus.conflict
            )
        }
    }

    /// Runs the body as `mappingErrors` does, and then shuts the client down.
    ///
    /// Without the shutdown, requests that slower nodes have not yet read would be lost when the process exits: a
    /// released lock would remain on those nodes, and an acquired lock would be missing.
    func runAndShutDown<Value>(_ client: some LockClient, _ body: () async throws -> Value) async throws -> Value {
        let result: Result<Value, any Error>
        do { result = .success(try await mappingErrors(body)) } catch { result = .failure(error) }
        await client.shutdown()
        return try result.get()
    }
}

extension PartialSettings: ConnectionSettings {
    var configuration: RedlockConfiguration {
        var configuration: RedlockConfiguration = clientConfiguration
        configuration.optionNames = ("--node-timeout", "--connect-timeout")
        return configuration
    }
}

extension WaitPolicy {
    /// Creates the policy for a value of `--wait`.
    init(_ wait: Duration?) {
        switch wait {
        case nil: self = .forever
        case Duration.zero?: self = .never
        case let wait?: self = .atMost(wait)
        }
    }
}

extension LockOptions {
    /// The library's default label, prefixed with the user name: `user@host:pid`.
    ///
    /// The name is taken from the environment if possible, because an account lookup may query a directory server.
    static let defaultLabel: String = {
        let environment = ProcessInfo.processInfo.environment
        let user: String =
            ["USER", "LOGNAME"].compactMap { environment[$0] }.first { !$0.isEmpty } ?? UserAccount.currentName
            ?? String(geteuid())
        return "\(user)@\(RedlockConfiguration().label)"
    }()

}
