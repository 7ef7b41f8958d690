// SPDX-License-Identifier: Apache-2.0

package import FencedStorage

/// The number of buyers in a waiting room, both admitted and waiting.
package struct RoomOccupancy: Hashable, Sendable {
    package let room: String
    package let buyerCount: Int
    package let processCount: Int
}

// MARK: Support for the `redlock stock` command

extension Inventory {
    package static let schema = Schema(
        "stock",
        StockSchema.migrations + [.primaryKey("oldest_key_ms", of: "stock_memory"), StockSchema.importsMigration],
        privileges: [
            "stock_levels": ["INSERT", "UPDATE"], "stock_requests": ["INSERT", "DELETE"], "stock_movements": ["INSERT"],
            "stock_memory": ["UPDATE"], "stock_rooms": ["INSERT", "UPDATE"],
        ],
        optionalTables: ["stock_imports"]
    )

    /// Returns the occupied waiting rooms, sorted by name, or `nil` if the database user may not read them.
    ///
    /// - Throws: ``StockError``.
    package func roomOccupancies() async throws -> [RoomOccupancy]? {
        try await StockError.translating { [database] in
            let rows: [SQLRow]? = try await database.read { transaction in
                if transaction.dialect == .postgreSQL,
                    try transaction.row("SELECT 1 WHERE has_table_privilege('stock_room_buyers', 'SELECT')") == nil
                {
                    return nil
                }
                return try transaction.rows(
                    """
                    SELECT room, count(*) AS buyers, count(DISTINCT process) AS processes FROM stock_room_buyers
                    GROUP BY room ORDER BY room
                    """
                )
            }
            return try rows?.map {
                RoomOccupancy(
                    room: try $0.get("room"),
                    buyerCount: try $0.get("buyers"),
                    processCount: try $0.get("processes")
                )
            }
        }
    }

    /// Returns a location of the store other than the given one.
    package func location(otherThan location: String) async throws -> String? {
        try await StockError.translating {
            try await database.read {
                try $0.row("SELECT location FROM stock_levels WHERE location <> \(location) LIMIT 1")?.get("location")
            }
        }
    }
}
