// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
public import Redlock

/// A database-backed inventory that holds units for buyers and never oversells.
///
/// ```swift
/// let stock = try await Inventory(database)
/// let lines = [StockLine("shirt-m", 2), StockLine("mug", 1)]
/// let hold = try await stock.reserve(lines, for: .seconds(900), key: cart.key)
/// // … the buyer pays …
/// try await stock.commit(hold.key)
/// ```
///
/// A database constraint prevents overselling, even by other programs' SQL; only counts take a lock. Create one
/// instance per process, which batches concurrent requests, and run it as a service in at least one. Operations throw
/// ``StockError``. A failover to a lagging standby can sell units again.
public final class Inventory: Sendable {
    /// The time limits of an inventory.
    public struct Configuration: Hashable, Sendable {
        /// The maximum lifetime of a hold, including extensions.
        ///
        /// Defaults to 1 day; must be positive and less than ``keyLife``. A higher value lets abandoned orders block
        /// stock for longer.
        public var longestHold: Duration = .seconds(86_400)
        /// The retention of idempotency keys and ended holds, which is also the return period.
        ///
        /// Defaults to 30 days; must exceed ``longestHold``, and be the same in all processes. Older keys throw
        /// `keyTooOld`. A higher value keeps more rows. Open backorders stay, and movements have
        /// ``Inventory/purgeMovements(olderThan:)``.
        public var keyLife: Duration = .seconds(30 * 86_400)

        /// The TTL of a count's lock, for which a crashed count blocks the next one.
        ///
        /// Defaults to 10 s; must be between 10 times the client's `nodeTimeout` and its `maximumTTL`. A lower value
        /// lets a shorter stall or outage cancel a count.
        public var lockTTL: Duration = .seconds(10)

        /// Creates the default configuration.
        public init() {}

        /// Creates settings in which each omitted argument keeps its default.
        public init(
            longestHold: Duration? = nil,
            keyLife: Duration? = nil,
            lockTTL: Duration? = nil
        ) {
            if let longestHold { self.longestHold = longestHold }
            if let keyLife { self.keyLife = keyLife }
            if let lockTTL { self.lockTTL = lockTTL }
        }
    }

    /// The prefix of the inventory's lock names.
    let name: String
    let database: any SQLDatabase
    let redlock: RedlockClient?
    let configuration: Configuration
    let logger: Logger
    let batcher: StockTransactionBatcher
    let waitingRooms: WaitingRooms
    let runtime: Runtime

    /// Opens the inventory of a database, and creates its `stock_*` tables if necessary.
    ///
    /// - Parameters:
    ///   - database: PostgreSQL, or SQLite for the processes of one machine.
    ///   - redlock: The lock client, which only counts need.
    ///   - name: The prefix of the count locks; the same in all processes, and unique among inventories that share lock
    ///     nodes. A database has one inventory, whatever the name.
    ///   - configuration: The time limits.
    ///   - logger: The logger for operational events; the client's logger by default.
    /// - Throws: ``StockError`` with `invalidArgument` for an invalid name or configuration, or `newerSchema`.
    public init(
        _ database: some SQLDatabase,
        redlock: RedlockClient? = nil,
        name: String = "inventory",
        configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) async throws {
        guard configuration.longestHold > .zero, configuration.keyLife > configuration.longestHold else {
            throw StockError(.invalidArgument, "keyLife must be longer than longestHold")
        }
        try Name(name).validate("an inventory")
        try redlock?.validate(lockTTL: configuration.lockTTL) { StockError(.invalidArgument, $0) }
        self.name = name
        self.database = database
        self.redlock = redlock
        self.configuration = configuration
        var logger = logger ?? redlock?.logger ?? .silent
        logger[metadataKey: "inventory"] = "\(name)"
        self.logger = logger
        runtime = redlock?.runtime ?? .system
        batcher = StockTransactionBatcher(database, runtime)
        waitingRooms = WaitingRooms(database, runtime)
        try await StockError.translating { try await database.migrate(Self.schema) }
    }
}
