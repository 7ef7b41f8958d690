// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension StockBook {
    /// So many holds that have expired are taken back in one transaction.
    private static let mostExpiredHolds = 200

    /// Locks what requests need, and reads it.
    ///
    /// Holds are locked before levels, and both in the order of their names, everywhere: so no two transactions wait for each other. Holds
    /// that have expired are locked as well, as what they have may be needed. What others have locked of these is left to them.
    ///
    /// - Throws: `StorageError`, with `conflict` if another process has made a hold meanwhile that is needed.
    init(locking needs: StockNeeds, in transaction: any SQLTransaction) throws {
        let dialect = transaction.dialect
        let isNeeded = try dialect.isOne("name", of: needs.holds.map(\.text)) + Self.orHoldsOfOthers(needs, dialect)
        let needed = try transaction.rows(
            "SELECT * FROM stock_holds WHERE \(sql: isNeeded) ORDER BY name \(sql: dialect.forUpdate)"
        ).map(Hold.init)
        // The clock in a query of its own is read once, so that an index can be used.
        let expired = try transaction.rows(
            """
            SELECT * FROM stock_holds
            WHERE state = 'active' AND expires_ms < (SELECT \(sql: dialect.clock))
            ORDER BY expires_ms LIMIT \(Self.mostExpiredHolds) \(sql: dialect.forUpdateSkippingLocked)
            """
        ).map(Hold.init)

        let skus = needs.skus.union(needed.flatMap(\.lines).map(\.article))
        var levels = try Self.levels(of: skus, dialect.forUpdate, in: transaction)
        let others = Set(expired.flatMap(\.lines).map(\.article)).subtracting(skus)
        if !others.isEmpty { levels += try Self.levels(of: others, dialect.forUpdateSkippingLocked, in: transaction) }
        var added =
            needs.hasHoldsOfOthers ? try Self.holdsAddedMeanwhile(isNeeded, needed, &levels, in: transaction) : []
        var requests: [SQLRow] = []
        if !needs.requests.isEmpty {
            let isAsked = try dialect.isOne("name", of: needs.requests.map(\.text))
            requests = try transaction.rows("SELECT * FROM stock_requests WHERE \(sql: isAsked)")
        }
        // Read last: waiting for the locks takes time, and keys may have been forgotten meanwhile.
        let absent: [String] = needs.holds.subtracting((needed + added).map { Name($0.key) }).map(\.text)
        let memory = try transaction.row(
            """
            SELECT \(sql: dialect.clock) AS now, oldest_key_ms,
                (SELECT count(*) FROM stock_holds WHERE \(sql: dialect.isOne("name", of: absent))) AS duplicates
            FROM stock_memory
            """
        )
        guard let memory else {
            throw StorageError(
                .unexpectedValue,
                "the table stock_memory has no row: restore the whole database from a backup"
            )
        }
        // A request with the same key was committed while this one waited for its locks.
        if try memory.get("duplicates") as Int > 0 {
            added += try Self.holdsAddedMeanwhile(isNeeded, needed + added, &levels, in: transaction)
        }
        self.init(now: try memory.get("now"), oldestKey: try memory.get("oldest_key_ms"))
        for level in levels { self.levels[level.place] = level }
        for hold in expired + needed + added { self.holds[Name(hold.key)] = hold }
        for request in requests {
            formerRequests[Name(try request.get("name"))] = FormerRequest(
                text: try request.get("request"),
                keyTime: try request.get("key_ms")
            )
        }
        let canExpire = expired.contains { $0.lines.allSatisfy { self.levels[$0.place] != nil } }
        hasMoreExpiredHolds = expired.count == Self.mostExpiredHolds && canExpire
    }

    /// Locks the holds of others that were made while this transaction waited for the levels, which keep new ones out from now on.
    ///
    /// They and their levels come out of order, so that they are not waited for.
    private static func holdsAddedMeanwhile(
        _ isNeeded: SQL,
        _ needed: [Hold],
        _ levels: inout [StockLevel],
        in transaction: any SQLTransaction
    ) throws -> [Hold] {
        let dialect = transaction.dialect
        let isNew = try "(\(sql: isNeeded)) AND NOT \(sql: dialect.isOne("name", of: needed.map(\.key)))" as SQL
        let count: Int? = try transaction.row("SELECT count(*) AS count FROM stock_holds WHERE \(sql: isNew)")?.get(
            "count"
        )
        guard let count, count > 0 else { return [] }
        let added = try transaction.rows(
            "SELECT * FROM stock_holds WHERE \(sql: isNew) \(sql: dialect.forUpdateSkippingLocked)"
        ).map(Hold.init)
        let others = Set(added.flatMap(\.lines).map(\.article)).subtracting(levels.map(\.article))
        if !others.isEmpty { levels += try Self.levels(of: others, dialect.forUpdateSkippingLocked, in: transaction) }
        let places = Set(levels.map(\.place))
        guard added.count == count, added.allSatisfy({ $0.lines.allSatisfy { places.contains($0.place) } }) else {
            throw StorageError(.conflict, "another process created a hold concurrently")
        }
        return added
    }

    private static func levels(
        of skus: Set<Name>,
        _ lock: SQL,
        in transaction: any SQLTransaction
    ) throws -> [StockLevel] {
        let isWanted = try transaction.dialect.isOne("sku", of: skus.map(\.text))
        return try transaction.rows(
            "SELECT * FROM stock_levels WHERE \(sql: isWanted) ORDER BY sku, location \(sql: lock)"
        ).map(StockLevel.init)
    }

    /// More holds that the requests need, which they do not name: the end of a condition.
    private static func orHoldsOfOthers(_ needs: StockNeeds, _ dialect: SQLDialect) throws -> SQL {
        func hasLine(of skus: Set<Name>) throws -> SQL {
            let line = JSONTable("stock_holds.lines", as: "line", ["sku": "text"], for: dialect)
            return
                "EXISTS (SELECT 1 FROM \(sql: line.source) WHERE \(sql: try dialect.isOne(line["sku"], of: skus.map(\.text))))"
        }
        var condition: SQL = ""
        if !needs.activeHoldsOf.isEmpty {
            condition = " OR state = 'active' AND \(sql: try hasLine(of: needs.activeHoldsOf))"
        }
        if !needs.backordersOf.isEmpty {
            condition = condition + " OR backordered > 0 AND \(sql: try hasLine(of: needs.backordersOf))"
        }
        return condition
    }
}

extension StockLevel {
    init(_ row: SQLRow) throws {
        self.init(sku: try row.get("sku"), location: try row.get("location"))
        (onHand, held) = (try row.get("on_hand"), try row.get("held"))
        (backordered, incoming) = (try row.get("backordered"), try row.get("incoming"))
        (backorderLimit, safetyStock) = (try row.get("backorder_limit"), try row.get("safety_stock"))
        (version, countToken) = (try row.get("version"), try row.get("count_token"))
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
