// SPDX-License-Identifier: Apache-2.0

import FencedStorage

/// Whether the numbers of the stock agree with its holds and its history, at one moment.
public struct StockAudit: Hashable, Sendable {
    /// What was found of one article at one location.
    public struct Entry: Hashable, Sendable {
        /// The numbers as they are kept.
        public let level: StockLevel
        /// How many units all active holds have.
        public let heldByBuyers: Int
        /// How many units all orders wait for.
        public let owedToBuyers: Int
        /// How many units came, less those that went.
        public let moved: Int

        /// Whether all of them agree.
        public var isRight: Bool {
            level.held == heldByBuyers && level.backordered == owedToBuyers && level.onHand == moved
        }
    }

    /// All articles, at all locations.
    public let entries: [Entry]

    /// Where something does not agree: only statements that are not ours can be the reason.
    public var differences: [Entry] { entries.filter { !$0.isRight } }
}

extension Inventory {
    /// Compares the numbers of the stock with its holds and its history, all as they are at one moment.
    ///
    /// - Throws: ``StockError``.
    public func audit() async throws -> StockAudit {
        let dialect = database.dialect
        let line = JSONTable(
            "stock_holds.lines",
            as: "line",
            ["sku": "text", "location": "text", "quantity": "bigint", "backordered": "bigint"],
            for: dialect
        )
        // One statement sees one moment.
        let question: SQL = """
            SELECT stock_levels.*, CAST(coalesce(moved.quantity, 0) AS bigint) AS moved,
                CAST(coalesce(promised.held, 0) AS bigint) AS held_by_buyers,
                CAST(coalesce(promised.owed, 0) AS bigint) AS owed_to_buyers
            FROM stock_levels
            LEFT JOIN (
                SELECT sku, location, sum(quantity) AS quantity FROM stock_movements GROUP BY sku, location
            ) AS moved ON moved.sku = stock_levels.sku AND moved.location = stock_levels.location
            LEFT JOIN (
                SELECT \(sql: line["sku"]) AS sku, \(sql: line["location"]) AS location,
                    sum(CASE WHEN state = 'active' THEN \(sql: line["quantity"]) ELSE 0 END) AS held,
                    sum(CASE WHEN state = 'committed' THEN \(sql: line["backordered"]) ELSE 0 END) AS owed
                FROM stock_holds, \(sql: line.source) WHERE state = 'active' OR stock_holds.backordered > 0
                GROUP BY \(sql: line["sku"]), \(sql: line["location"])
            ) AS promised ON promised.sku = stock_levels.sku AND promised.location = stock_levels.location
            ORDER BY stock_levels.sku, stock_levels.location
            """
        return try await StockError.translating { [database] in
            let rows = try await database.read { try $0.rows(question) }
            return StockAudit(
                entries: try rows.map { row in
                    StockAudit.Entry(
                        level: try StockLevel(row),
                        heldByBuyers: try row.get("held_by_buyers"),
                        owedToBuyers: try row.get("owed_to_buyers"),
                        moved: try row.get("moved")
                    )
                }
            )
        }
    }

    /// Makes the numbers agree with the holds of buyers, and the history with the number of units.
    ///
    /// The number of units itself stays: whether it is right, only a count can tell. If more units were promised than there are, the
    /// backorder limit is raised to that.
    ///
    /// - Parameter audit: what was found.
    /// - Returns: how many levels agree now. Where units came or went since the audit, the history is left as it is: run the audit again.
    /// - Throws: ``StockError``.
    @discardableResult
    public func repair(_ audit: StockAudit) async throws -> Int {
        let differences = audit.differences
        guard !differences.isEmpty else { return 0 }
        let skus = Set(differences.map(\.level.article))
        return try await desk.decide(StockNeeds(skus: skus, activeHoldsOf: skus, backordersOf: skus)) { book in
            differences.count { book.repair($0) }
        }
    }
}

extension StockBook {
    /// - Returns: whether all numbers agree now.
    fileprivate mutating func repair(_ entry: StockAudit.Entry) -> Bool {
        let place = entry.level.place
        guard var level = levels[place] else { return false }
        level.held = units(.active, at: place, \.quantity)
        level.backordered = units(.committed, at: place, \.backordered)
        level.backorderLimit = max(level.backorderLimit, -level.balance)
        levels[place] = level
        if entry.level.onHand == entry.moved { return true }
        // If units came or went since the audit, it no longer tells what the history lacks.
        guard (level.version, level.onHand) == (entry.level.version, entry.level.onHand) else { return false }
        record(level.onHand - entry.moved, at: place, .repaired, key: "audit")
        return true
    }
}
