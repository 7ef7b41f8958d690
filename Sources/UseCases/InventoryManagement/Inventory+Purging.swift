// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension Inventory {
    /// Purges keys and holds that are past their retention period, and rejects those keys from then on.
    ///
    /// - Parameter maximumCount: The number of rows of a table after which the rest is left to the next purge.
    package func purgeKeys(olderThan retention: Duration, maximumCount: Int = .max) async throws {
        try await StockError.translating { [database] in
            let oldest: Int64 = try await earlierClock() - retention.milliseconds
            // Another process may have advanced the cutoff further.
            try await database.write {
                try $0.run(
                    """
                    UPDATE stock_memory SET key_life_ms = \(retention.milliseconds),
                        oldest_key_ms = CASE WHEN oldest_key_ms < \(oldest) THEN \(oldest) ELSE oldest_key_ms END
                    """
                )
            }
            // Skipping locked rows needs the UPDATE privilege, which only holds have.
            let tables: [(name: SQL, condition: SQL, locking: SQL)] = [
                ("stock_requests", "key_ms < \(oldest)", ""),
                (
                    "stock_holds", "ended_ms < \(oldest) AND key_ms < \(oldest) AND backordered = 0",
                    database.dialect.forUpdateSkippingLocked
                ),
            ]
            for (table, condition, locking) in tables {
                var remaining: Int = maximumCount
                try await inBatches { limit in
                    let statement: SQL = """
                        DELETE FROM \(sql: table) WHERE name IN (
                            SELECT name FROM \(sql: table) WHERE \(sql: condition) LIMIT \(min(limit, remaining)) \(sql: locking)
                        )
                        """
                    let count: Int = try await database.write { try $0.run(statement) }
                    remaining -= count
                    return count
                }
            }
        }
    }

    /// Does a bounded part of the purge of ``run()`` if nothing has purged for an hour, with the services' retention.
    package func purgeKeysIfOverdue() async throws {
        let overdue: Duration? = try await StockError.translating { [database, configuration] in
            try await database.read { transaction in
                let row: SQLRow? = try transaction.row(
                    "SELECT \(sql: transaction.dialect.clock) - oldest_key_ms AS age_ms, key_life_ms FROM stock_memory"
                )
                guard let row else { return nil }
                let retention: Duration =
                    try row.get("key_life_ms", as: Int64?.self).map { .milliseconds($0) } ?? configuration.keyLife
                return try .milliseconds(row.get("age_ms") as Int64) > retention + .seconds(3_600) ? retention : nil
            }
        }
        if let overdue { try await purgeKeys(olderThan: overdue, maximumCount: 10_000) }
    }

    /// Replaces the old movements of each level with one of the kind ``StockMovement/Kind/purged``, which is their sum.
    ///
    /// The database user needs UPDATE and DELETE on `stock_movements`.
    ///
    /// - Parameter age: The minimum age of a replaced movement; it must be positive.
    /// - Returns: The number of deleted movements.
    @discardableResult
    public func purgeMovements(olderThan age: Duration) async throws -> Int {
        guard age > .zero else { throw StockError(.invalidArgument, "a purge needs an age above 0") }
        return try await StockError.translating { [database] in
            let oldest: Int64 = try await earlierClock() - age.milliseconds
            var position: [SQLValue] = [.text(""), .text("")]
            var total: Int = 0
            while true {
                let query: SQL = """
                    SELECT sku, location, max(version) AS version FROM stock_movements
                    WHERE (sku, location) > (\(position[0]), \(position[1])) AND moved_ms < \(oldest)
                    GROUP BY sku, location HAVING count(*) > 1 ORDER BY sku, location LIMIT 250
                    """
                let newest: [[SQLValue]] = try await database.read { transaction in
                    try transaction.rows(query).map { try [$0.get("sku"), $0.get("location"), $0.get("version")] }
                }
                guard let last = newest.last else { break }
                position = last
                total += try await database.write { try Self.sumMovements(through: newest, in: $0) }
            }
            let ofRemovedLevels: SQL = """
                DELETE FROM stock_movements WHERE kind = 'purged' AND quantity = 0 AND NOT EXISTS (
                    SELECT 1 FROM stock_levels WHERE sku = stock_movements.sku AND location = stock_movements.location
                )
                """
            return try await total + database.write { try $0.run(ofRemovedLevels) }
        }
    }

    /// Gives each of some movements the sum of its level's history up to it, and deletes the earlier ones.
    ///
    /// - Parameter newest: The SKU, location and version of each movement.
    private static func sumMovements(through newest: [[SQLValue]], in transaction: any SQLTransaction) throws -> Int {
        let input: JSONTable = JSONTable(
            rows: newest,
            as: "input",
            ["sku": "text", "location": "text", "version": "bigint"],
            for: transaction.dialect
        )
        try transaction.run(
            """
            UPDATE stock_movements SET kind = 'purged', cause = 'purge', note = NULL, quantity = (
                SELECT sum(earlier.quantity) FROM stock_movements earlier WHERE earlier.sku = stock_movements.sku
                    AND earlier.location = stock_movements.location AND earlier.version <= stock_movements.version
            )
            WHERE (sku, location, version) IN (SELECT \(sql: input.allColumns) FROM \(sql: input.source))
            """
        )
        return try transaction.run(
            """
            DELETE FROM stock_movements WHERE (sku, location, version) IN (
                SELECT earlier.sku, earlier.location, earlier.version FROM \(sql: input.source) CROSS JOIN stock_movements earlier
                WHERE earlier.sku = \(sql: input["sku"]) AND earlier.location = \(sql: input["location"])
                    AND earlier.version < \(sql: input["version"])
            )
            """
        )
    }

    /// Returns the earlier of the database's time and this machine's, so that one wrong clock purges nothing early.
    private func earlierClock() async throws -> Int64 {
        min(runtime.wallTime().milliseconds, try await database.read { try $0.clockMilliseconds() })
    }
}
