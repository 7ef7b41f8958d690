// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension StockState {
    /// Writes the changes that were made since `original` was read.
    ///
    /// - Throws: `StorageError` with `conflict` if another process has since used a key or created a level.
    func write(changesSince original: StockState, in transaction: any SQLTransaction) throws {
        let requests: [[SQLValue]] = appliedRequests.filter { original.appliedRequests[$0.key] == nil }
            .map { [.text($0.key.text), .text($0.value.text), $0.value.keyTime.sqlValue] }
        var writes: [StockWrite] = try StockTable.holds.writes(holds, changedSince: original.holds) { try $0.row() }
        writes += StockTable.levels.writes(levels, changedSince: original.levels, row: \.row)
        writes += StockTable.imports.writes(imports, changedSince: original.imports, row: \.row)
        writes.append(StockWrite(table: .requests, rows: requests))
        writes.append(StockWrite(table: .movements, rows: movements.map(\.row)))
        writes.removeAll(where: \.rows.isEmpty)
        let counts: [Int]
        do {
            counts =
                transaction.dialect == .sqlite
                ? try writes.map { try transaction.run(forEach: $0.rows, $0.statement(forRow:)) }
                : try transaction.run(each: writes.map { $0.statement(for: transaction.dialect) })
        } catch let error as StorageError where error.sqlState == "23505" {
            throw StorageError(.conflict, "another process created a level concurrently: \(error.message)")
        }
        for (write, count) in zip(writes, counts) where count != write.rows.count {
            throw StorageError(.conflict, "another process wrote to \(write.table.name) concurrently")
        }
        for place in original.levels.keys where levels[place] == nil {
            try transaction.run("DELETE FROM stock_levels WHERE sku = \(place.sku) AND location = \(place.location)")
        }
    }
}

// MARK: - Tables

/// A stock table whose rows are written in bulk.
private struct StockTable {

    let name: String
    let columns: KeyValuePairs<String, String>
    /// The columns of the primary key.
    let key: [String]
    /// Whether processes ordinarily race to insert a row, which must then not be logged by the server as an error.
    var hasRacingInserts: Bool = true

    static let levels = StockTable(
        name: "stock_levels",
        columns: [
            "sku": "text", "location": "text", "on_hand": "bigint", "held": "bigint", "backordered": "bigint",
            "incoming": "bigint", "backorder_limit": "bigint", "safety_stock": "bigint", "version": "bigint",
            "count_token": "bigint",
        ],
        key: ["sku", "location"],
        hasRacingInserts: false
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

    static let imports: StockTable = StockTable(
        name: "stock_imports",
        columns: ["name": "text", "digest": "text", "applied_ms": "bigint", "key_ms": "bigint"],
        key: ["name"]
    )

    static let movements = StockTable(
        name: "stock_movements",
        columns: [
            "sku": "text", "location": "text", "version": "bigint", "kind": "text", "quantity": "bigint",
            "cause": "text", "note": "text", "moved_ms": "bigint",
        ],
        key: ["sku", "location", "version"],
        hasRacingInserts: false
    )

    /// Returns an insert for the new values and an update for the changed ones.
    func writes<Key, Value: Equatable>(
        _ values: [Key: Value],
        changedSince original: [Key: Value],
        row: (Value) throws -> [SQLValue]
    ) rethrows -> [StockWrite] {
        var new: [[SQLValue]] = []
        var changed: [[SQLValue]] = []
        for (key, value) in values {
            switch original[key] {
            case nil: new.append(try row(value))
            case let before?: if before != value { changed.append(try row(value)) }
            }
        }
        return [StockWrite(table: self, rows: new), StockWrite(table: self, rows: changed, isUpdate: true)]
    }
}

/// The insertion or update of some rows of a table.
private struct StockWrite {
    let table: StockTable
    let rows: [[SQLValue]]
    var isUpdate: Bool = false

    private var columns: [String] { table.columns.map(\.key) }

    /// Returns a single statement that writes all rows.
    func statement(for dialect: SQLDialect) -> SQL {
        let input: JSONTable = JSONTable(rows: rows, as: "input", table.columns, for: dialect)
        // Inserting in primary key order prevents deadlocks.
        let order: SQL = isUpdate ? "" : "WHERE true ORDER BY \(sql: table.key.list { input[$0] })"
        // In PostgreSQL, skipping conflicts nearly doubles the time of an insert.
        let conflict: SQL = isUpdate || !table.hasRacingInserts ? "" : "ON CONFLICT DO NOTHING"
        return statement(from: "FROM \(sql: input.source) \(sql: order) \(sql: conflict)") { input[$0] }
    }

    func statement(forRow values: [SQL]) -> SQL {
        let byColumn: [String: SQL] = Dictionary(uniqueKeysWithValues: zip(columns, values))
        return statement(from: isUpdate ? "" : "WHERE true ON CONFLICT DO NOTHING") { byColumn[$0] ?? "NULL" }
    }

    private func statement(from source: SQL, _ value: (String) -> SQL) -> SQL {
        guard isUpdate else {
            return """
                INSERT INTO \(identifier: table.name) (\(sql: columns.list { "\(identifier: $0)" }))
                SELECT \(sql: columns.list(value)) \(sql: source)
                """
        }
        let changes: SQL = columns.filter { !table.key.contains($0) }.list { "\(identifier: $0) = \(sql: value($0))" }
        let isRow: SQL = table.key.list(separator: " AND ") {
            "\(identifier: table.name + "." + $0) = \(sql: value($0))"
        }
        return "UPDATE \(identifier: table.name) SET \(sql: changes) \(sql: source) WHERE \(sql: isRow)"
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
        [
            .text(sku), .text(location), onHand.sqlValue, held.sqlValue, backordered.sqlValue, incoming.sqlValue,
            backorderLimit.sqlValue, safetyStock.sqlValue, .integer(version), .integer(countToken),
        ]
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
            // A released, expired or broken hold has no open backorders.
            ([.active, .committed].contains(state) ? backordered : 0).sqlValue,
            keyTime.sqlValue, createdTime.sqlValue, expiryTime.sqlValue, endTime.sqlValue,
        ]
    }
}

extension StockMovement {
    fileprivate var row: [SQLValue] {
        [
            .text(sku), .text(location), .integer(version), .text(kind.rawValue), quantity.sqlValue, .text(key),
            (note?.replacing("\0", with: "\u{FFFD}")).sqlValue, time.sqlValue,
        ]
    }
}
