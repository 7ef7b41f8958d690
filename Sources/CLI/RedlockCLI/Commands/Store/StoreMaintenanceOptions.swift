// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock

/// The options of a command that works on whole stores, and may need the lock servers.
struct StoreMaintenanceOptions: ParsableArguments {
    @OptionGroup var stores: StoresOption
    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    /// Runs the body with the stores of `--store`, or else all configured ones, and a client if servers are configured.
    func run(
        _ command: String,
        _ body: @escaping @Sendable (Settings, [StoreURL], RedlockClient?) async throws -> Void
    ) throws -> Never {
        try InterruptibleOperation.run {
            let settings: Settings = try await Settings.resolve(
                options: connection.partialSettings.or(profile.partialSettings),
                configurationPath: connection.config
            )
            let urls: [StoreURL] =
                try stores.urls.isEmpty ? settings.stores(and: []) : stores.urls.map { try StoreURL($0) }
            guard !urls.isEmpty else { throw UsageError.noStore }
            if settings.endpoints.isEmpty {
                try await body(settings, urls, nil)
            } else {
                let client: RedlockClient = try settings.makeStandardClient(
                    for: command,
                    output.reporter(resource: nil)
                )
                try await settings.runAndShutDown(client) { try await body(settings, urls, client) }
            }
            return ExitStatus.success
        }
    }
}
