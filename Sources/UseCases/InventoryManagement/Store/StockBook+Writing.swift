// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension StockBook {
    /// Writes what has changed since the book was read.
    ///
    /// - Throws: `StorageError`, with `conflict` if another process has used a key, or made a level, since the book was read.
    func write(changesSince original: StockBook, in transaction: any SQLTransaction) throws {
        try StockTable.holds.write(holds, changedSince: original.holds, in: transaction) { try $0.row() }
        try StockTable.levels.write(levels, changedSince: original.levels, in: transaction, row: \.row)
        let requests = formerRequests.filter { original.formerRequests[$0.key] == nil }
        try StockTable.requests.insert(
            requests.map { [.text($0.key.text), .text($0.value.text), $0.value.keyTime.sqlValue] },
            in: transaction
        )
        try StockTable.movements.insert(movements.map(\.row), in: transaction)
    }
}

// MARK: - Tables

/// A table of the stock, whose rows are written all at once.
private struct StockTable {
    let name: String
    let columns: KeyValuePairs<String, String>
    /// The columns of the primary key.
    let key: [String]

    static let levels = StockTable(
        name: "stock_levels",
        columns: [
            "sku": "text", "location": "text", "on_hand": "bigint", "held": "bigint", "backordered": "bigint",
            "incoming": "bigint", "backorder_limit": "bigint", "safety_stock": "bigint", "version": "bigint",
            "count_token": "bigint",
        ],
        key: ["sku", "location"]
    )

    static let holds = StockTable(
        name: "stock_holds",
        columns: [
            "name": "text", "state": "text", "request": "text", "lines": "text", "shortfalls": "text",
            "backordered": "bigint", "key_ms": "bigint", "created_ms": "bigint", "expires_ms": "bigint",
            "ended_ms": "bigint",
        ],
        key: ["name"]
    )

    static let requests = StockTable(
        name: "stock_requests",
        columns: ["name": "text", "request": "text", "key_ms": "bigint"],
        key: ["name"]
    )

    static let movements = StockTable(
        name: "stock_movements",
        columns: [
            "sku": "text", "location": "text", "version": "bigint", "kind": "text", "quantity": "bigint",
            "cause": "text", "note": "text", "moved_ms": "bigint",
        ],
        key: ["sku", "location", "version"]
    )

    private func list(_ text: (String) -> SQL) -> SQL { columns.map(\.key).list(text) }

    /// Inserts the values that are new, and updates those that differ from what they were.
    func write<Key, Value: Equatable>(
        _ values: [Key: Value],
        changedSince former: [Key: Value],
        in transaction: any SQLTransaction,
        row: (Value) throws -> [SQLValue]
    ) throws {
        let changed = values.filter { $0.value != former[$0.key] }
        try insert(changed.filter { former[$0.key] == nil }.map { try row($0.value) }, in: transaction)
        try update(changed.filter { former[$0.key] != nil }.map { try row($0.value) }, in: transaction)
    }

    func insert(_ rows: [[SQLValue]], in transaction: any SQLTransaction) throws {
        guard !rows.isEmpty else { return }
        let input: JSONTable = JSONTable(rows: rows, as: "input", columns, for: transaction.dialect)
        // In the order of their names, so that no two transactions wait for each other.
        let count = try transaction.run(
            """
            INSERT INTO \(identifier: name) (\(sql: list { "\(identifier: $0)" }))
            SELECT \(sql: list { input[$0] }) FROM \(sql: input.source) WHERE true ORDER BY \(sql: key.list { input[$0] })
            ON CONFLICT DO NOTHING
            """
        )
        guard count == rows.count else {
            throw StorageError(.conflict, "another process wrote to \(name) concurrently")
        }
    }

    func update(_ rows: [[SQLValue]], in transaction: any SQLTransaction) throws {
        guard !rows.isEmpty else { return }
        let input: JSONTable = JSONTable(rows: rows, as: "input", columns, for: transaction.dialect)
        try transaction.run(
            """
            UPDATE \(identifier: name) SET \(sql: list { "\(identifier: $0) = \(sql: input[$0])" })
            FROM \(sql: input.source)
            WHERE \(sql: key.list(separator: " AND ") { "\(identifier: name + "." + $0) = \(sql: input[$0])" })
            """
        )
    }
}

extension [String] {
    fileprivate func list(separator: SQL = ", ", _ text: (String) -> SQL) -> SQL {
        var list: SQL = ""
        for (number, column) in enumerated() { list = list + (number == 0 ? "" : separator) + text(column) }
        return list
    }
}

// MARK: - Rows

extension StockLevel {
    fileprivate var row: [SQLValue] {
        [.text(sku), .text(location)]
            + [onHand, held, backordered, incoming, backorderLimit, safetyStock].map(\.sqlValue)
            + [.integer(version), .integer(countToken)]
    }
}

extension Hold {
    fileprivate func row() throws -> [SQLValue] {
        let lineValues = lines.map { line -> [SQLValue] in
            [.text(line.sku), .text(line.location)] + [line.quantity, line.backordered, line.returned].map(\.sqlValue)
        }
        let names = ["sku", "location", "quantity", "backordered", "returned"]
        return [
            .text(key), .text(state.rawValue), .text(request),
            .text(StoredJSON.text(ofRows: lineValues, named: names)),
            .text(shortfalls.isEmpty ? "[]" : try StoredJSON.text(of: shortfalls)),
            // Of holds that are over, nothing has still to come.
            ([.active, .committed].contains(state) ? backordered : 0).sqlValue,
            keyTime.sqlValue, createdTime.sqlValue, expiryTime.sqlValue, endTime.sqlValue,
        ]
    }
}

extension StockMovement {
    fileprivate var row: [SQLValue] {
        [
            .text(sku), .text(location), .integer(version), .text(kind.rawValue), quantity.sqlValue, .text(key),
            note.sqlValue, time.sqlValue,
        ]
    }
}
