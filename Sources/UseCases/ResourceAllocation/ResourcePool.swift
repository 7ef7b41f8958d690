// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
public import Redlock

/// A pool that allocates units, such as boards, licences, ports or files, to one claim at a time.
///
/// ```swift
/// let lab = try await ResourcePool("lab", in: database, redlock: redlock)
/// try await lab.withClaim(UnitRequest("imx8", count: 2)) { claim in
///     try await flash(claim.units, under: claim.fencingToken)
/// }
/// ```
///
/// A claim gets all requested units or waits. The database assigns units, locks detect dead holders, and fencing tokens
/// let a unit reject a stale holder. Operations throw ``PoolError``.
public final class ResourcePool: Sendable {
    /// The timeouts and retention of a pool.
    public struct Configuration: Hashable, Sendable {
        /// The TTL of a claim's locks, for which a dead holder's units stay locked.
        ///
        /// Defaults to 10 s; must be between 10 times the client's `nodeTimeout` and its `maximumTTL`. A lower value
        /// lets a shorter stall or outage end a claim.
        public var lockTTL: Duration = .seconds(10)
        /// The retry timeout for an unavailable database.
        ///
        /// Defaults to 30 s; must not be negative. After it, a new claim without a wait limit fails, and units being
        /// returned count as unclean. Claims already in the queue keep waiting.
        public var patience: Duration = .seconds(30)
        /// The retention of each unit's history.
        ///
        /// Defaults to 90 days; must be positive. A higher value keeps more rows, one per use of a unit.
        public var historyLife: Duration = .seconds(90 * 86_400)

        /// Additional text for the note in the locks of every claim.
        package var note: String?

        /// Creates the default configuration.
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

    /// The name of the pool, which appears in its lock names: `pool/<name>/<unit>`.
    public let name: String
    let redlock: RedlockClient
    let configuration: Configuration
    let logger: Logger
    let throttle: ClaimThrottle = ClaimThrottle()
    let store: PoolStore
    let registry: ClaimRegistry
    let monitor: PoolMonitor

    var runtime: Runtime { redlock.runtime }

    /// Opens a pool in a database, and creates the `pool*` tables if necessary.
    ///
    /// - Parameters:
    ///   - name: The pool's name, without `/`; the same in all processes, and unique among pools that share lock nodes.
    ///   - database: PostgreSQL, or SQLite for the processes of one machine.
    ///   - redlock: The client that locks the units.
    ///   - configuration: The timeouts and retention.
    ///   - logger: The logger for operational events; the client's logger by default.
    /// - Throws: ``PoolError`` with `invalidArgument` for an invalid name or configuration, or `newerSchema`.
    public init(
        _ name: String,
        in database: some SQLDatabase,
        redlock: RedlockClient,
        configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) async throws {
        try PoolName.validate(name, as: "a pool")
        guard !name.contains("/") else {
            // With a slash, the lock names of its units could collide with those of another pool.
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
        var logger = logger ?? redlock.logger
        logger[metadataKey: "pool"] = "\(name)"
        self.logger = logger
        // Other processes wake this one through the lock client identifier after the "@".
        let client: String = "\(String(redlock.runtime.randomBits(), radix: 36))@\(redlock.identifier.rawValue)"
        registry = ClaimRegistry()
        store = PoolStore(
            name,
            client: client,
            database,
            redlock.runtime,
            retryTimeout: configuration.patience,
            witness: PoolWitness(of: name, on: redlock),
            logger: logger,
            notify: registry.notify,
            wake: { other in ClientIdentifier(String(other.drop { $0 != "@" }.dropFirst())).map(redlock.notify) }
        )
        monitor = PoolMonitor(
            registry: registry,
            store: store,
            redlock: redlock,
            configuration: configuration,
            logger: logger,
            outage: OutageLog(of: "the pool's store", logger),
            cleanup: PeriodicCleanup(of: "old pool records", every: .seconds(900), redlock.runtime, logger)
        )
        try await PoolError.translating { try await database.migrate(Self.schema) }
    }
}
