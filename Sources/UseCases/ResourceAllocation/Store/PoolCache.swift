// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The book of a pool, as this process has read it last: only what has changed since then is read again.
struct PoolCache: Sendable {
    var book = PoolBook()
    /// Tells the database of this pool from others that have a pool of the same name.
    private(set) var identity = ""
    private(set) var version: Int64 = 0
    /// The random ID of the last commit up to that version; a restored database can reach the version again, but not the ID.
    private var commit: String?
    private(set) var restoreCount: Int = 0
    /// Whether commits were lost, and the units are not marked unclean yet.
    private(set) var needsDistrust: Bool = false
    private var readTime = UnixTime(milliseconds: 0)
    /// How many records of what is gone it has read that are old enough to be deleted.
    var oldRemovalCount = 0

    /// An older cache is read anew: records of what is gone are kept for twice this time.
    private static let longestLife = Duration.seconds(300)
    private static let removalLife = longestLife * 2

    /// A claim reads only the units that it needs from a pool that has more than this.
    static let largestSmallPool: Int = 200

    private enum Kind: String { case unit, claim, client }

    /// Whether it knows more than another one.
    func isNewer(than other: PoolCache) -> Bool {
        (restoreCount, book.isPartial ? 0 : 1, version, readTime) > (
            other.restoreCount, other.book.isPartial ? 0 : 1, other.version, other.readTime
        )
    }

    // MARK: Reading

    /// Reads what others have changed.
    ///
    /// After a restore it reloads; the next decision marks the units unclean.
    private mutating func refresh(_ pool: String, isWhole: Bool, in transaction: any SQLTransaction) throws {
        let clock = transaction.dialect.clock
        let row = try transaction.row(
            """
            SELECT identity, version, \(sql: clock) AS now, \(sql: Self.commit(of: pool, upTo: version)) AS known,
                \(sql: Self.commit(of: pool, upTo: .max)) AS latest
            FROM pools WHERE name = \(pool)
            """
        )
        try resetIfRestored(row, lowestVersion: version)
        guard let row else { return }
        try load(pool, upTo: row, isWhole: isWhole, in: transaction)
        commit = try row.get("latest")
    }

    func refreshed(_ pool: String, isWhole: Bool, in transaction: any SQLTransaction) throws -> PoolCache {
        var cache: PoolCache = self
        try cache.refresh(pool, isWhole: isWhole, in: transaction)
        return cache
    }

    /// Commit IDs are records under a name that no pool can have, so older versions ignore them.
    private static func history(of pool: String) -> String { pool + "/commits" }

    private static func commit(of pool: String, upTo version: Int64) -> SQL {
        "(SELECT c.name FROM pool_records c WHERE c.pool = \(history(of: pool)) AND c.version <= \(version) ORDER BY c.version DESC LIMIT 1)"
    }

    private mutating func resetIfRestored(_ row: SQLRow?, lowestVersion: Int64) throws {
        guard version > 0 else { return }
        if let row, try row.get("identity") == identity, try row.get("version") >= lowestVersion {
            // Without any earlier ID, ours was purged.
            let known: String? = try row.get("known")
            if known == nil || known == commit { return }
        }
        (book, version, commit, needsDistrust) = (PoolBook(), 0, nil, true)
        restoreCount += 1
    }

    /// Has the pool for this transaction alone until it ends, and reads what others have changed.
    ///
    /// - Returns: whether the database was put back to an older state since this process has read it.
    mutating func lock(_ pool: String, isWhole: Bool, newIdentity: String, in transaction: any SQLTransaction) throws
        -> Bool
    {
        let clock = transaction.dialect.clock

        // What it returns is as it is after the wait for the row, also the time.
        let statement: SQL = """
            UPDATE pools SET version = version + 1 WHERE name = \(pool) RETURNING identity, version, \(sql: clock) AS now,
                \(sql: Self.commit(of: pool, upTo: version)) AS known
            """
        var row = try transaction.row(statement)
        if row == nil {
            try transaction.run(
                "INSERT INTO pools (name, identity, version) VALUES (\(pool), \(newIdentity), 0) ON CONFLICT DO NOTHING"
            )
            row = try transaction.row(statement)
        }
        guard let row else { throw StorageError(.rowMissing, "the table pools has lost its row of \(pool)") }
        try resetIfRestored(row, lowestVersion: version + 1)
        try load(pool, upTo: row, isWhole: isWhole, in: transaction)
        commit = "\(version) \(newIdentity)"
        return exchange(&needsDistrust, with: false)
    }

    /// - Parameter row: that of the pool.
    private mutating func load(_ pool: String, upTo row: SQLRow, isWhole: Bool, in transaction: any SQLTransaction)
        throws
    {
        let (newest, now): (Int64, UnixTime) = (try row.get("version"), try row.get("now"))
        let isWhole: Bool = isWhole || needsDistrust
        if now - readTime > Self.longestLife || isWhole && book.isPartial {
            (book, version, oldRemovalCount) = (PoolBook(), 0, 0)
        }
        if version == 0, !isWhole {
            book.isPartial =
                try transaction.row(
                    "SELECT 1 FROM pool_records WHERE pool = \(pool) AND kind = 'unit' LIMIT 1 OFFSET \(Self.largestSmallPool)"
                ) != nil
        }
        if newest > version {
            let isNew: SQL = version == 0 && book.isPartial ? "kind IN ('claim', 'client')" : "version > \(version)"
            let records = try transaction.rows(
                "SELECT kind, name, value, changed_ms FROM pool_records WHERE pool = \(pool) AND \(sql: isNew)"
            )
            for record in records { try load(record, at: now) }
        }
        (identity, version, readTime, book.now) = (try row.get("identity"), newest, now, now)
    }

    /// Adds the least recently used free units to a partial book; the spare ones allow for conditions, rests and reservations.
    mutating func loadFreeUnits(for needs: [UnitNeed], of pool: String, in transaction: any SQLTransaction) throws {
        guard book.isPartial else { return }
        for (kind, needs) in Dictionary(grouping: needs, by: \.kind).sorted(by: { $0.key < $1.key }) {
            let limit: Int = needs.reduce(0) { $0 + $1.count + ($1.conditions.isEmpty ? 2 : 50) }
            let records: [SQLRow] = try transaction.rows(
                """
                SELECT kind, name, value, changed_ms FROM pool_records WHERE pool = \(pool) AND free_kind = \(kind)
                ORDER BY last_use_ms, name LIMIT \(limit)
                """
            )
            for record in records { try load(record, at: book.now) }
        }
    }

    /// Whether the next transaction would have to read the pool from the start.
    func needsLoad(isWhole: Bool) -> Bool { identity.isEmpty || isWhole && book.isPartial }

    private mutating func load(_ record: SQLRow, at now: UnixTime) throws {
        let name: String = try record.get("name")
        let isGone = try record.get("value") as String? == nil
        if isGone, try record.get("changed_ms") < now - Self.removalLife { oldRemovalCount += 1 }
        func value<Value: Decodable>() throws -> Value? { isGone ? nil : try record.getJSON("value") as Value }
        switch Kind(rawValue: try record.get("kind")) {
        case .unit: book.units.load(try value(), as: name)
        case .claim: book.claims.load(try value(), as: name)
        case .client: book.clients.load(try value(), as: name)
        case nil: throw StorageError(.newerSchema, "a newer version of this package uses the pool: update this program")
        }
    }

    // MARK: Writing

    /// Writes what has changed in the book since it was read.
    mutating func write(to pool: String, in transaction: any SQLTransaction) throws {
        try writeRecords(to: pool, in: transaction)
        try writeUses(to: pool, in: transaction)
        book.units.forgetChanges()
        book.claims.forgetChanges()
        book.clients.forgetChanges()
        book.uses = []
    }

    private func writeRecords(to pool: String, in transaction: any SQLTransaction) throws {
        let units: [[SQLValue]] = try Self.rows(book.units, .unit) { unit in
            let isFree: Bool = unit?.claim == nil && unit?.isClean == true && unit?.isInService == true
            return [(isFree ? unit?.definition.kind : nil).sqlValue, .integer(unit?.lastUse?.milliseconds ?? 0)]
        }
        let rows: [[SQLValue]] =
            try units + Self.rows(book.claims, .claim) + Self.rows(book.clients, .client) + [
                [.text("commit"), commit.sqlValue, .null, .null, .null]
            ]
        let columns: KeyValuePairs<String, String> = [
            "kind": "text", "name": "text", "value": "text", "free_kind": "text", "last_use_ms": "bigint",
        ]
        let input: JSONTable = JSONTable(rows: rows, as: "input", columns, for: transaction.dialect)
        try transaction.run(
            """
            INSERT INTO pool_records (pool, kind, name, version, value, changed_ms, free_kind, last_use_ms)
            SELECT CASE \(sql: input["kind"]) WHEN 'commit' THEN \(Self.history(of: pool)) ELSE \(pool) END,
                \(sql: input["kind"]), \(sql: input["name"]), \(version), \(sql: input["value"]), \(book.now),
                \(sql: input["free_kind"]), \(sql: input["last_use_ms"])
            FROM \(sql: input.source) WHERE true
            ON CONFLICT (pool, kind, name) DO UPDATE
            SET version = excluded.version, value = excluded.value, changed_ms = excluded.changed_ms,
                free_kind = excluded.free_kind, last_use_ms = excluded.last_use_ms
            """
        )
    }

    private static func rows<Value>(
        _ records: TrackedRecords<Value>,
        _ kind: Kind,
        indexed: (Value?) -> [SQLValue] = { _ in [.null, .null] }
    ) throws -> [[SQLValue]] {
        try records.changedNames.sorted().map { name in
            [.text(kind.rawValue), .text(name), try records[name].map { .text(try StoredJSON.text(of: $0)) } ?? .null]
                + indexed(records[name])
        }
    }

    private func writeUses(to pool: String, in transaction: any SQLTransaction) throws {
        guard !book.uses.isEmpty else { return }
        let columns: KeyValuePairs<String, String> = [
            "unit": "text", "token": "bigint", "claim": "text", "label": "text", "began_ms": "bigint",
            "ended_ms": "bigint", "trouble": "text", "is_cleaning": "bigint",
        ]
        // A holder that was taken for lost may tell of its end later, or at the same moment.
        let uses = Dictionary(book.uses.map { ("\($0.unit) \($0.token)", $0) }) { $1 }.values
        let rows = uses.map { use -> [SQLValue] in
            [
                .text(use.unit), .integer(use.token), .text(use.claim), .text(use.label), use.began.sqlValue,
                use.ended.sqlValue, use.trouble.sqlValue, .integer(use.isCleaning ? 1 : 0),
            ]
        }
        let input: JSONTable = JSONTable(rows: rows, as: "input", columns, for: transaction.dialect)
        try transaction.run(
            """
            INSERT INTO pool_uses (pool, unit, token, claim, label, began_ms, ended_ms, trouble, is_cleaning)
            SELECT \(pool), \(sql: input["unit"]), \(sql: input["token"]), \(sql: input["claim"]), \(sql: input["label"]),
                \(sql: input["began_ms"]), \(sql: input["ended_ms"]), \(sql: input["trouble"]), \(sql: input["is_cleaning"])
            FROM \(sql: input.source) WHERE true
            ON CONFLICT (pool, unit, token) DO UPDATE SET ended_ms = excluded.ended_ms, trouble = excluded.trouble
            """
        )
    }

    /// Deletes the records of what is gone, which no cache still has.
    static func forgetRemovals(of pool: String, in transaction: any SQLTransaction) throws {
        let now = try transaction.time()
        try transaction.run(
            "DELETE FROM pool_records WHERE pool = \(pool) AND value IS NULL AND changed_ms < \(now - removalLife)"
        )
        // The newest of the old commits stays, because a recent cache may have it.
        try transaction.run(
            """
            DELETE FROM pool_records WHERE pool = \(history(of: pool)) AND version < (
                SELECT max(version) FROM pool_records WHERE pool = \(history(of: pool)) AND changed_ms < \(now - removalLife))
            """
        )
    }

    /// Deletes the history of uses that ended long ago.
    ///
    /// - Returns: how many uses there were; at most `limit`.
    static func forgetUses(of pool: String, olderThan age: Duration, limit: Int, in transaction: any SQLTransaction)
        throws -> Int
    {
        let now = try transaction.time()
        return try transaction.run(
            """
            DELETE FROM pool_uses WHERE pool = \(pool) AND (unit, token) IN (
                SELECT unit, token FROM pool_uses WHERE pool = \(pool) AND ended_ms < \(now - age) LIMIT \(limit)
                \(sql: transaction.dialect.forUpdateSkippingLocked)
            )
            """
        )
    }
}
