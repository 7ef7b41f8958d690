// SPDX-License-Identifier: Apache-2.0

public import FencedStorage
public import Logging
public import Redlock

/// The stock of a shop: what there is, and what is held for buyers.
///
/// ```swift
/// let stock = try await Inventory(database)
/// let hold = try await stock.reserve([StockLine("shirt-m", 2), StockLine("mug", 1)], for: .seconds(900), key: cart.key)
/// // … the buyer pays …
/// try await stock.commit(hold.key)
/// ```
///
/// The database decides: a reservation counts if the units are there at that moment, and it refuses what would be sold twice, also to
/// the SQL of other programs. Locks are for what takes long: counting.
public final class Inventory: Sendable {
    /// The times and limits of a stock.
    public struct Configuration: Hashable, Sendable {
        /// How long a hold may be kept in all, however often it is extended; a day by default.
        public var longestHold: Duration = .seconds(86_400)
        /// For how long keys and ended holds are remembered; 30 days by default.
        ///
        /// Requests with older keys are refused.
        public var keyLife: Duration = .seconds(30 * 86_400)

        /// For how long an article cannot be counted after the process that counted it has died; 10 s by default.
        public var lockTTL: Duration = .seconds(10)

        /// The defaults.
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

    /// What the names of its locks begin with.
    let name: String
    let database: any SQLDatabase
    let redlock: RedlockClient?
    let configuration: Configuration
    let logger: Logger
    let desk: StockDesk
    let waitingRooms: WaitingRooms
    let runtime: Runtime

    /// The stock in a database; its tables are made if they are not there, and their names begin with `stock`.
    ///
    /// - Parameters:
    ///   - database: PostgreSQL, or SQLite for the processes of one machine.
    ///   - redlock: for counts; the rest works without it, and while its nodes fail.
    ///   - name: what the names of the locks of its counts begin with: the same in all processes of the shop, and another one for each
    ///     stock whose locks are on the same nodes. The stock itself is that of the database, whatever the name.
    ///   - configuration: times and limits.
    ///   - logger: takes what operators should know.
    /// - Throws: ``StockError``, with `newerSchema` if a newer version of this package has made the tables.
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
        var logger = logger ?? .silent
        logger[metadataKey: "inventory"] = "\(name)"
        self.logger = logger
        runtime = redlock?.runtime ?? .system
        desk = StockDesk(database, runtime)
        waitingRooms = WaitingRooms(database, runtime)
        try await StockError.translating { try await database.migrate(Self.schema) }
    }
}
