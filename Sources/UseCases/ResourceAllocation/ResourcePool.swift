// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
public import Redlock

/// Units of which each is used by one claim at a time: boards, licences, ports, files.
///
/// ```swift
/// let lab = try await ResourcePool("lab", in: database, redlock: redlock)
/// try await lab.withClaim(UnitRequest("imx8", count: 2)) { claim in
///     try await flash(claim.units, under: claim.fencingToken)
/// }
/// ```
///
/// A claim gets all that it asks for, or waits. The database decides which claim is next; the locks tell whose holders are still there;
/// and the token of a claim lets a unit refuse its former holder.
public final class ResourcePool: Sendable {
    /// The times of a pool.
    public struct Configuration: Hashable, Sendable {
        /// For how long the units of a holder that has died stay locked; 10 s by default.
        public var lockTTL: Duration = .seconds(10)
        /// For how long the database is asked again while it does not answer; 30 s by default.
        ///
        /// After that, a new claim without a wait limit fails, and units that were to be given back are taken not to be clean. Claims that wait go on waiting.
        public var patience: Duration = .seconds(30)
        /// For how long the history of each unit is kept; 90 days by default.
        public var historyLife: Duration = .seconds(90 * 86_400)

        /// Text for the locks of all claims.
        package var note: String?

        /// The defaults.
        public init() {}

        /// Creates settings in which each omitted argument keeps its default.
        public init(
            lockTTL: Duration? = nil,
            patience: Duration? = nil,
            historyLife: Duration? = nil
        ) {
            if let lockTTL { self.lockTTL = lockTTL }
            if let patience { self.patience = patience }
            if let historyLife { self.historyLife = historyLife }
        }
    }

    /// The name of the pool, with which the names of its locks begin: `pool/<name>/<unit>`.
    public let name: String
    let redlock: RedlockClient
    let configuration: Configuration
    let logger: Logger
    let desk: PoolDesk
    let register: ClaimRegister
    let monitor: PoolMonitor

    var runtime: Runtime { redlock.runtime }

    /// The pool of that name in a database; its tables are made if they are not there, and their names begin with `pool`.
    ///
    /// - Parameters:
    ///   - name: the same in all processes that share the units, and in no other pool whose locks are on the same nodes.
    ///   - database: PostgreSQL, or SQLite for the processes of one machine.
    ///   - redlock: for the locks of the units.
    ///   - configuration: times.
    ///   - logger: takes what operators should know.
    /// - Throws: ``PoolError``, with `newerSchema` if a newer version of this package has made the tables.
    public init(
        _ name: String,
        in database: some SQLDatabase,
        redlock: RedlockClient,
        configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) async throws {
        try PoolName.validate(name, as: "a pool")
        guard !name.contains("/") else {
            // The locks of its units could be those of another pool.
            throw PoolError(.invalidArgument, "\"\(name)\" cannot name a pool: only names of units may have a /")
        }
        guard configuration.patience >= .zero, configuration.historyLife > .zero else {
            throw PoolError(.invalidArgument, "patience must not be negative, and historyLife must be positive")
        }
        try redlock.validate(lockTTL: configuration.lockTTL) { PoolError(.invalidArgument, $0) }
        PoolMetrics.register(name)
        self.name = name
        self.redlock = redlock
        self.configuration = configuration
        var logger = logger ?? .silent
        logger[metadataKey: "pool"] = "\(name)"
        self.logger = logger
        // Other processes call this one by the end of its name.
        let client: String = "\(String(redlock.runtime.randomBits(), radix: 36))@\(redlock.identifier.rawValue)"
        register = ClaimRegister()
        desk = PoolDesk(
            name,
            client: client,
            database,
            redlock.runtime,
            patience: configuration.patience,
            logger: logger,
            notify: register.notify,
            wake: { other in ClientIdentifier(String(other.drop { $0 != "@" }.dropFirst())).map(redlock.call) }
        )
        monitor = PoolMonitor(
            register: register,
            desk: desk,
            redlock: redlock,
            configuration: configuration,
            logger: logger,
            outage: OutageLog(of: "the pool's store", logger),
            cleanup: PeriodicCleanup(of: "old pool records", every: .seconds(900), redlock.runtime, logger)
        )
        try await PoolError.translating { try await database.migrate(Self.schema) }
    }
}
