// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Logging
import Redlock
import ResourceAllocation

/// The options that select a pool and its database.
struct PoolOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The database that all users of the pool share: postgresql://…, or sqlite:PATH on one machine.",
            discussion: """
                Default: REDLOCK_POOL_STORE, then "pool-store" in the configuration file, then REDLOCK_STORE. Put a URL with a password there, and \
                not on the command line.
                """,
            valueName: "url"
        )
    )
    var store: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The name of the pool. (default: default)",
            discussion: "Default: REDLOCK_POOL, then \"pool\" in the configuration file.",
            valueName: "name"
        )
    )
    var pool: String?

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .pools)
    }

    var partialSettings: PartialSettings { PartialSettings(poolStore: store, pool: pool) }
}

/// The options shared by the `redlock pool` subcommands.
struct PoolCommandOptions: ParsableArguments {
    @OptionGroup var pool: PoolOptions
    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    var partialSettings: PartialSettings {
        pool.partialSettings.or(connection.partialSettings).or(profile.partialSettings)
    }

    /// Opens the pool, runs the body until it returns or a signal cancels it, and prints its result.
    ///
    /// - Parameters:
    ///   - isNew: whether to create missing tables.
    ///   - body: returns the result, which is printed as text or JSON.
    func run(
        isNew: Bool = false,
        _ body: @escaping @Sendable (OpenPool) async throws -> any View
    ) throws -> Never {
        let options = partialSettings
        let path = connection.config
        let reporter = output.reporter(resource: nil)
        let printsJSON = output.json
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let client = try settings.makeStandardClient(for: "pool", reporter)
            let answer = try await settings.runAndShutDown(client) {
                try await body(try await OpenPool(settings, client, isNew: isNew))
            }
            try StandardOutput.write(answer, asJSON: printsJSON)
            return ExitStatus.success
        }
    }

    /// Applies a change to a unit, and prints the unit's new state.
    func change(
        _ unit: String,
        _ change: @escaping @Sendable (ResourcePool) async throws -> Void
    ) throws -> Never {
        try run { pool in
            try await pool.withPool(change)
            let text = PoolUnitText(unit: try await pool.unit(unit))
            return text
        }
    }
}

/// A pool that a command has opened.
struct OpenPool: Sendable {
    private let url: StoreURL
    private let pool: ResourcePool

    var name: String { pool.name }

    /// Opens the configured pool.
    ///
    /// - Parameter isNew: whether to create missing tables.
    /// - Throws: `UsageError` if no database is configured; `CommandFailure` if it cannot be opened, or has no pool
    ///   tables and `isNew` is false.
    init(
        _ settings: Settings,
        _ redlock: RedlockClient,
        logger: Logger? = nil,
        isNew: Bool = false,
        retryingFor timeout: Duration = .zero
    ) async throws {
        let url = try StoreURL(required: settings.values.store(of: .pools), of: .pools)
        var retry: Retry = Retry(.system, for: timeout)
        pool = try await url.open(
            isNew: isNew,
            retryingFor: timeout,
            sql: { database in
                while true {
                    do {
                        return try await ResourcePool(
                            settings.values.pool ?? "default",
                            in: database,
                            redlock: redlock,
                            configuration: settings.poolConfiguration,
                            logger: logger
                        )
                    } catch let error as PoolError where error.code == .storeUnavailable {
                        guard try await retry.backOff() else { throw error }
                    }
                }
            }
        )
        self.url = url
    }

    /// Runs the body with the pool, and adds the store's address to storage errors.
    func withPool<Value>(_ body: (ResourcePool) async throws -> Value) async throws -> Value {
        try await url.withErrorContext { try await body(pool) }
    }

    /// - Throws: `PoolError` if there is no such unit.
    func unit(_ name: String) async throws -> PoolUnit {
        guard let unit = try await withPool({ try await $0.units() }).first(where: { $0.definition.name == name })
        else {
            throw PoolError.unknownUnit(name)
        }
        return unit
    }
}

extension Settings {
    var poolConfiguration: ResourcePool.Configuration {
        var configuration = ResourcePool.Configuration()
        configuration.lockTTL = values.ttl(usually: RunTiming.defaultTTL)
        configuration.note = values.note
        return configuration
    }
}
