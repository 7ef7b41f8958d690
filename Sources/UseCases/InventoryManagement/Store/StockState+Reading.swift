// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension StockState {
    /// The maximum number of expired holds that one transaction frees.
    private static let maximumExpiredHolds = 200

    /// Locks and reads the rows that the requests need.
    ///
    /// To prevent deadlocks, every transaction locks holds before levels, and each in name order. Expired holds are
    /// locked too, because their units may be needed, unless another transaction has already locked them.
    ///
    /// - Throws: `StorageError`, with `conflict` if another process has concurrently created a needed hold.
    init(locking needs: StockNeeds, in transaction: any SQLTransaction) throws {
        let dialect = transaction.dialect
        let isNeeded: SQL = try dialect.isOne(
            "name",
            of: needs.holds.map(\.text),
            or: Self.queriesForHoldsBySKU(needs, dialect)
        )
        let line: JSONTable = Self.linesOfHolds(dialect)
        let skusOfHolds: SQL =
            "SELECT \(sql: line["sku"]) FROM stock_holds, \(sql: line.source) WHERE \(sql: isNeeded)"
        let isWanted: SQL = try dialect.isOne("sku", of: needs.skus.map(\.text), or: [skusOfHolds])
        let isNeededRequest: SQL = try dialect.isOne("name", of: needs.requests.map(\.text))
        let queries: [SQL] = [
            "SELECT * FROM stock_holds WHERE \(sql: isNeeded) ORDER BY name \(sql: dialect.forUpdate)",
            // A subquery reads the clock only once, which lets the planner use the index.
            """
            SELECT * FROM stock_holds
            WHERE state = 'active' AND expires_ms < (SELECT \(sql: dialect.clock))
            ORDER BY expires_ms LIMIT \(Self.maximumExpiredHolds) \(sql: dialect.forUpdateSkippingLocked)
            """,
            "SELECT * FROM stock_levels WHERE \(sql: isWanted) ORDER BY sku, location \(sql: dialect.forUpdate)",
            // This runs last, because holds may have been created and keys purged during the wait for the locks.
            """
            SELECT \(sql: dialect.clock) AS now, oldest_key_ms, name FROM stock_memory LEFT JOIN stock_holds ON \(sql: isNeeded)
            """,
        ]
        let earlierRequests: [SQL] =
            needs.requests.isEmpty ? [] : ["SELECT * FROM stock_requests WHERE \(sql: isNeededRequest)"]
        let rows: [[SQLRow]] = try transaction.rows(ofEach: queries + earlierRequests)
        guard let retentionRow = rows[3].first else {
            throw StorageError(
                .unexpectedValue,
                "the table stock_memory has no row: restore the whole database from a backup"
            )
        }
        let needed: [Hold] = try rows[0].map(Hold.init)
        let expired: [Hold] = try rows[1].map(Hold.init)
        var levels: [StockLevel] = try rows[2].map(StockLevel.init)
        let present: Set<Name> = Set(try rows[3].compactMap { try $0.get("name", as: String?.self).map { Name($0) } })
        let added: [Hold] = try Self.lockConcurrentlyAddedHolds(
            present.subtracting(needed.map { Name($0.key) }),
            &levels,
            in: transaction
        )
        try Self.addUnlockedLevels(of: expired, to: &levels, in: transaction)
        let requests: [SQLRow] = rows.count > 4 ? rows[4] : []
        self.init(now: try retentionRow.get("now"), keyRetentionCutoff: try retentionRow.get("oldest_key_ms"))
        for level in levels { self.levels[level.place] = level }
        for hold in expired + needed + added { self.holds[Name(hold.key)] = hold }
        for request in requests {
            appliedRequests[Name(try request.get("name"))] = AppliedRequest(
                text: try request.get("request"),
                keyTime: try request.get("key_ms")
            )
        }
        if !needs.imports.isEmpty {
            let isNeededImport: SQL = try dialect.isOne("name", of: needs.imports.map(\.text))
            for row in try transaction.rows("SELECT * FROM stock_imports WHERE \(sql: isNeededImport)") {
                imports[Name(try row.get("name"))] = try ImportBatch(row)
            }
        }
        let canExpire = expired.contains { $0.lines.allSatisfy { self.levels[$0.place] != nil } }
        hasMoreExpiredHolds = expired.count == Self.maximumExpiredHolds && canExpire
    }

    /// Locks the holds that were created while this transaction waited for the level locks, which block further ones.
    ///
    /// These holds and their levels are locked out of order, so a locked row causes a conflict instead of a wait.
    private static func lockConcurrentlyAddedHolds(
        _ names: Set<Name>,
        _ levels: inout [StockLevel],
        in transaction: any SQLTransaction
    ) throws -> [Hold] {
        guard !names.isEmpty else { return [] }
        let isNew: SQL = try transaction.dialect.isOne("name", of: names.map(\.text))
        let added = try transaction.rows(
            "SELECT * FROM stock_holds WHERE \(sql: isNew) \(sql: transaction.dialect.forUpdateSkippingLocked)"
        ).map(Hold.init)
        try addUnlockedLevels(of: added, to: &levels, in: transaction)
        let places = Set(levels.map(\.place))
        guard added.count == names.count, added.allSatisfy({ $0.lines.allSatisfy { places.contains($0.place) } }) else {
            throw StorageError(.conflict, "another process created a hold concurrently")
        }
        return added
    }

    /// Locks and reads the missing levels of the given holds, skipping those that another transaction has locked.
    private static func addUnlockedLevels(
        of holds: [Hold],
        to levels: inout [StockLevel],
        in transaction: any SQLTransaction
    ) throws {
        let others: Set<Name> = Set(holds.flatMap(\.lines).map(\.skuName)).subtracting(levels.lazy.map(\.skuName))
        guard !others.isEmpty else { return }
        let isWanted: SQL = try transaction.dialect.isOne("sku", of: others.map(\.text))
        levels += try transaction.rows(
            "SELECT * FROM stock_levels WHERE \(sql: isWanted) ORDER BY sku, location \(sql: transaction.dialect.forUpdateSkippingLocked)"
        ).map(StockLevel.init)
    }

    private static func linesOfHolds(_ dialect: SQLDialect) -> JSONTable {
        JSONTable("stock_holds.lines", as: "line", ["sku": "text"], for: dialect)
    }

    /// Returns queries for the keys of the holds that are needed by SKU instead of by key; each uses a partial index.
    private static func queriesForHoldsBySKU(_ needs: StockNeeds, _ dialect: SQLDialect) throws -> [SQL] {
        let line: JSONTable = linesOfHolds(dialect)
        let kinds: [(SQL, Set<Name>)] = [
            ("state = 'active'", needs.activeHoldsOf), ("backordered > 0", needs.backordersOf),
        ]
        return try kinds.filter { !$1.isEmpty }.map { condition, skus in
            """
            SELECT name FROM stock_holds WHERE \(sql: condition)
            AND EXISTS (SELECT 1 FROM \(sql: line.source) WHERE \(sql: try dialect.isOne(line["sku"], of: skus.map(\.text))))
            """
        }
    }
}

extension StockLevel {
    init(_ row: SQLRow) throws {
        self.init(sku: try row.get("sku"), location: try row.get("location"))
        onHand = try row.get("on_hand")
        held = try row.get("held")
        backordered = try row.get("backordered")
        incoming = try row.get("incoming")
        backorderLimit = try row.get("backorder_limit")
        safetyStock = try row.get("safety_stock")
        version = try row.get("version")
        countToken = try row.get("count_token")
    }
}

extension Hold {
    init(_ row: SQLRow) throws {
        self.init(
            key: try row.get("name"),
            state: try row.getCase("state"),
            lines: try row.getJSON("lines"),
            shortfalls: try row.getJSON("shortfalls"),
            keyTime: try row.get("key_ms"),
            createdTime: try row.get("created_ms"),
            expiryTime: try row.get("expires_ms"),
            endTime: try row.get("ended_ms"),
            request: try row.get("request")
        )
    }
}
