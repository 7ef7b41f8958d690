// SPDX-License-Identifier: Apache-2.0

import FencedStorage

extension ImportPlanner.Drift {
    /// Returns whether sales and deliveries alone have moved the level since its export.
    ///
    /// - Parameters:
    ///   - count: The number of movements since then that were recorded for orders, deliveries or an audit.
    ///   - quantity: Their sum, without those of an audit, which moves no units.
    ///   - hasCorrections: Whether there are other movements.
    fileprivate func isExplained(byMovements count: Int, of quantity: Int, hasCorrections: Bool) -> Bool {
        // Each version without a movement is a sale of at least one unit, by another program's SQL.
        let unrecordedSales: Int = Int(level.version - exported.number) - count
        let missingUnits: Int = exported.onHand + quantity - level.onHand
        return !hasCorrections
            && (unrecordedSales == 0 ? missingUnits == 0 : 0 < unrecordedSales && unrecordedSales <= missingUnits)
    }
}

extension Inventory {
    /// Returns the drifts that the levels' histories do not explain by sales and deliveries.
    func unexplained(_ drifts: [ImportPlanner.Drift]) async throws -> [ImportPlanner.Drift] {
        var unexplained: [ImportPlanner.Drift] = []
        for start in stride(from: 0, to: drifts.count, by: ImportBatch.size) {
            let batch: [ImportPlanner.Drift] = Array(drifts[start...].prefix(ImportBatch.size))
            let input: JSONTable = JSONTable(
                rows: batch.enumerated().map {
                    [
                        $0.sqlValue, .text($1.level.sku), .text($1.level.location), .integer($1.exported.number),
                        .integer($1.level.version),
                    ]
                },
                as: "input",
                ["number": "bigint", "sku": "text", "location": "text", "first": "bigint", "last": "bigint"],
                for: database.dialect
            )
            let query: SQL = """
                SELECT count(moved.version) AS movements,
                    CAST(coalesce(sum(CASE moved.kind WHEN 'repaired' THEN 0 ELSE moved.quantity END), 0) AS bigint) AS quantity,
                    count(CASE WHEN moved.kind IN ('counted', 'adjusted', 'purged') THEN 1 END) AS corrections
                FROM \(sql: input.source) LEFT JOIN stock_movements moved
                    ON moved.sku = \(sql: input["sku"]) AND moved.location = \(sql: input["location"])
                    AND moved.version > \(sql: input["first"]) AND moved.version <= \(sql: input["last"])
                GROUP BY \(sql: input["number"]) ORDER BY \(sql: input["number"])
                """
            unexplained += try await StockError.translating { [database] in
                try await zip(batch, database.read { try $0.rows(query) }).filter { drift, row in
                    try !drift.isExplained(
                        byMovements: row.get("movements"),
                        of: row.get("quantity"),
                        hasCorrections: row.get("corrections") as Int > 0
                    )
                }.map(\.0)
            }
        }
        return unexplained
    }

    /// Returns the rows whose level another import or a count has set since their batch was committed.
    func overwritten(_ rows: [ImportPlanner.ResumedRow]) async throws -> [ImportPlanner.ResumedRow] {
        var overwritten: [ImportPlanner.ResumedRow] = []
        for start in stride(from: 0, to: rows.count, by: ImportBatch.size) {
            let input: JSONTable = JSONTable(
                rows: rows.indices[start...].prefix(ImportBatch.size).map { index in
                    let row: ImportPlanner.ResumedRow = rows[index]
                    return [
                        index.sqlValue, .text(row.level.sku), .text(row.level.location), .text(row.batch.importName),
                        row.batch.appliedTime.sqlValue,
                    ]
                },
                as: "input",
                ["number": "bigint", "sku": "text", "location": "text", "cause": "text", "since": "bigint"],
                for: database.dialect
            )
            let query: SQL = """
                SELECT \(sql: input["number"]) AS number FROM \(sql: input.source) WHERE EXISTS (
                    SELECT 1 FROM stock_movements moved
                    WHERE moved.sku = \(sql: input["sku"]) AND moved.location = \(sql: input["location"]) AND moved.kind = 'counted'
                        AND moved.moved_ms > \(sql: input["since"]) AND moved.cause <> \(sql: input["cause"])
                ) ORDER BY number
                """
            overwritten += try await StockError.translating { [database] in
                try await database.read { try $0.rows(query) }.map { rows[try $0.get("number", as: Int.self)] }
            }
        }
        return overwritten
    }
}
