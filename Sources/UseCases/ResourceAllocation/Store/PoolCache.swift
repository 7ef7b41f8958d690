// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// This process's copy of a pool's state, which is refreshed by reading only the records that have changed.
struct PoolCache: Sendable {
    var poolState = PoolState()
    /// A random identifier that distinguishes this pool from pools with the same name in other databases.
    private(set) var identity = ""
    /// The name of the database or the path of its file, which tells a copy from the original.
    private var location: String = ""
    private(set) var version: Int64 = 0
    /// The random ID of the last commit up to `version`.
    ///
    /// It detects a restored database, which can reach the same version again but not the same ID.
    private var commit: String?
    private(set) var restoreCount: Int = 0
    /// Whether commits were lost, and the units are not marked unclean yet.
    private(set) var hasUnhandledRestore: Bool = false
    private var readTime = UnixTime(milliseconds: 0)
    /// The number of tombstones (records of deleted entries) that were read and are old enough to be purged.
    var expiredTombstoneCount = 0

    /// The age after which the cache is reloaded in full; tombstones are kept for twice as long.
    private static let maximumAge = Duration.seconds(300)
    private static let tombstoneRetention = maximumAge * 2

    /// The number of units above which a claim loads only the units that it needs.
    static let partialLoadThreshold: Int = 200

    private enum Kind: String { case unit, claim, client }

    /// The identity of the pool in this copy of its database; empty before the first read.
    var copyIdentity: String {
        identity.isEmpty ? "" : "\(identity)-\(String(StableHash(identity, location).state, radix: 36))"
    }

    private static func location(_ dialect: SQLDialect) -> SQL {
        dialect == .sqlite
            ? "(SELECT file FROM pragma_database_list WHERE seq = 0)" : "CAST(current_database() AS text)"
    }

    /// Returns whether this cache is more recent or more complete than another.
    func isNewer(than other: PoolCache) -> Bool {
        (restoreCount, poolState.isPartial ? 0 : 1, version, readTime) > (
            other.restoreCount, other.poolState.isPartial ? 0 : 1, other.version, other.readTime
        )
    }

    // MARK: Reading

    /// Reads the changes that other processes have committed.
    ///
    /// After a database restore it reloads everything, and the next write transaction marks the units unclean.
    private mutating func refresh(_ pool: String, isWhole: Bool, in transaction: any SQLTransaction) throws {
        let clock = transaction.dialect.clock
        let row = try transaction.row(
            """
            SELECT identity, version, \(sql: clock) AS now, \(sql: Self.commit(of: pool, upTo: version)) AS known,
                \(sql: Self.commit(of: pool, upTo: .max)) AS latest, \(sql: Self.location(transaction.dialect)) AS location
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

    /// Returns the pool name under which commit IDs are stored; no real pool can have it, so older releases ignore
    /// them.
    private static func commitHistoryName(of pool: String) -> String { pool + "/commits" }

    private static func commit(of pool: String, upTo version: Int64) -> SQL {
        "(SELECT c.name FROM pool_records c WHERE c.pool = \(commitHistoryName(of: pool)) AND c.version <= \(version) ORDER BY c.version DESC LIMIT 1)"
    }

    private mutating func resetIfRestored(_ row: SQLRow?, lowestVersion: Int64) throws {
        guard version > 0 || lowestVersion > 1 else { return }
        if let row, try row.get("identity") == identity, try row.get("version") >= lowestVersion {
            // If there is no commit ID up to the cached version, it was purged, which does not indicate a restore.
            let known: String? = try row.get("known")
            if known == nil || known == commit { return }
        }
        poolState = PoolState()
        version = 0
        commit = nil
        hasUnhandledRestore = true
        restoreCount += 1
    }

    /// Locks the pool until the transaction ends, and reads the changes that other processes have committed.
    ///
    /// - Parameter knownVersion: A version that the pool with this cache's identity is known to have reached.
    /// - Returns: Whether the database was restored to an older state.
    mutating func lock(
        _ pool: String,
        isWhole: Bool,
        newIdentity: String,
        knownVersion: Int64,
        in transaction: any SQLTransaction
    ) throws -> Bool {
        let clock = transaction.dialect.clock

        // The returned values, including the time, are evaluated after any wait for the row's lock.
        let statement: SQL = """
            UPDATE pools SET version = version + 1 WHERE name = \(pool) RETURNING identity, version, \(sql: clock) AS now,
                \(sql: Self.commit(of: pool, upTo: version)) AS known, \(sql: Self.location(transaction.dialect)) AS location
            """
        var row = try transaction.row(statement)
        if row == nil {
            try transaction.run(
                "INSERT INTO pools (name, identity, version) VALUES (\(pool), \(newIdentity), 0) ON CONFLICT DO NOTHING"
            )
            row = try transaction.row(statement)
        }
        guard var row else { throw StorageError(.rowMissing, "the table pools has lost its row of \(pool)") }
        try resetIfRestored(row, lowestVersion: max(version, knownVersion) + 1)
        if try row.get("identity") == identity, try row.get("version") <= knownVersion {
            // The pool continues beyond its lost versions, so that no other process handles the same restore again.
            try transaction.run("UPDATE pools SET version = \(knownVersion) WHERE name = \(pool)")
            row = try transaction.row(statement) ?? row
        }
        try load(pool, upTo: row, isWhole: isWhole, in: transaction)
        commit = "\(version) \(newIdentity)"
        return exchange(&hasUnhandledRestore, with: false)
    }

    /// Loads the records that have changed, up to the version in `row`, which is the pool's row of the `pools` table.
    private mutating func load(_ pool: String, upTo row: SQLRow, isWhole: Bool, in transaction: any SQLTransaction)
        throws
    {
        let newest: Int64 = try row.get("version")
        let now: UnixTime = try row.get("now")
        let isWhole: Bool = isWhole || hasUnhandledRestore
        if now - readTime > Self.maximumAge || isWhole && poolState.isPartial {
            poolState = PoolState()
            version = 0
            expiredTombstoneCount = 0
        }
        if version == 0, !isWhole {
            poolState.isPartial =
                try transaction.row(
                    "SELECT 1 FROM pool_records WHERE pool = \(pool) AND kind = 'unit' LIMIT 1 OFFSET \(Self.partialLoadThreshold)"
                ) != nil
        }
        if newest > version {
            let isNew: SQL =
                version == 0 && poolState.isPartial ? "kind IN ('claim', 'client')" : "version > \(version)"
            let records = try transaction.rows(
                "SELECT kind, name, value, changed_ms FROM pool_records WHERE pool = \(pool) AND \(sql: isNew)"
            )
            for record in records { try load(record, at: now) }
        }
        identity = try row.get("identity")
        location = try row.get("location")
        version = newest
        readTime = now
        poolState.now = now
    }

    /// Adds the least recently used free units to a partial state.
    ///
    /// It loads some extra units, because conditions, cooldowns and reservations may exclude others.
    mutating func loadFreeUnits(for needs: [UnitNeed], of pool: String, in transaction: any SQLTransaction) throws {
        guard poolState.isPartial else { return }
        for (kind, needs) in Dictionary(grouping: needs, by: \.kind).sorted(by: { $0.key < $1.key }) {
            let limit: Int = needs.reduce(0) { $0 + $1.count + ($1.conditions.isEmpty ? 2 : 50) }
            let records: [SQLRow] = try transaction.rows(
                """
                SELECT kind, name, value, changed_ms FROM pool_records WHERE pool = \(pool) AND free_kind = \(kind)
                ORDER BY last_use_ms, name LIMIT \(limit)
                """
            )
            for record in records { try load(record, at: poolState.now) }
        }
    }

    /// Returns whether the next transaction would have to load the pool from scratch.
    func needsLoad(isWhole: Bool) -> Bool { identity.isEmpty || isWhole && poolState.isPartial }

    private mutating func load(_ record: SQLRow, at now: UnixTime) throws {
        let name: String = try record.get("name")
        let isGone = try record.get("value") as String? == nil
        if isGone, try record.get("changed_ms") < now - Self.tombstoneRetention { expiredTombstoneCount += 1 }
        func value<Value: Decodable>() throws -> Value? { isGone ? nil : try record.getJSON("value") as Value }
        switch Kind(rawValue: try record.get("kind")) {
        case .unit: poolState.units.load(try value(), as: name)
        case .claim: poolState.claims.load(try value(), as: name)
        case .client: poolState.lastHeartbeats.load(try value(), as: name)
        case nil: throw StorageError(.newerSchema, "a newer version of this package uses the pool: update this program")
        }
    }

    // MARK: Writing

    /// Writes the records that have changed since they were read, and the uses that have ended.
    mutating func write(to pool: String, in transaction: any SQLTransaction) throws {
        try writeRecords(to: pool, in: transaction)
        try writeUses(to: pool, in: transaction)
        poolState.units.clearChanges()
        poolState.claims.clearChanges()
        poolState.lastHeartbeats.clearChanges()
        poolState.endedUses = []
    }

    private func writeRecords(to pool: String, in transaction: any SQLTransaction) throws {
        let units: [[SQLValue]] = try Self.rows(poolState.units, .unit) { unit in
            let isFree: Bool = unit?.claim == nil && unit?.isClean == true && unit?.isInService == true
            return [(isFree ? unit?.definition.kind : nil).sqlValue, .integer(unit?.lastUse?.milliseconds ?? 0)]
        }
        let rows: [[SQLValue]] =
            try units + Self.rows(poolState.claims, .claim) + Self.rows(poolState.lastHeartbeats, .client) + [
                [.text("commit"), commit.sqlValue, .null, .null, .null]
            ]
        let columns: KeyValuePairs<String, String> = [
            "kind": "text", "name": "text", "value": "text", "free_kind": "text", "last_use_ms": "bigint",
        ]
        let input: JSONTable = JSONTable(rows: rows, as: "input", columns, for: transaction.dialect)
        try transaction.run(
            """
            INSERT INTO pool_records (pool, kind, name, version, value, changed_ms, free_kind, last_use_ms)
            SELECT CASE \(sql: input["kind"]) WHEN 'commit' THEN \(Self.commitHistoryName(of: pool)) ELSE \(pool) END,
                \(sql: input["kind"]), \(sql: input["name"]), \(version), \(sql: input["value"]), \(poolState.now),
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
        guard !poolState.endedUses.isEmpty else { return }
        let columns: KeyValuePairs<String, String> = [
            "unit": "text", "token": "bigint", "claim": "text", "label": "text", "began_ms": "bigint",
            "ended_ms": "bigint", "trouble": "text", "is_cleaning": "bigint",
        ]
        // A use can end twice, even in one transaction, if a holder that was presumed dead reports its end.
        let uses = Dictionary(poolState.endedUses.map { ("\($0.unit) \($0.token)", $0) }) { $1 }.values
        let rows = uses.map { use -> [SQLValue] in
            [
                .text(use.unit), .integer(use.token), .text(use.claim), .text(use.label), use.began.sqlValue,
                use.ended.sqlValue, use.uncleanReason.sqlValue, .integer(use.isCleaning ? 1 : 0),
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

    /// Deletes the tombstones and commit IDs that are too old for any cache to need.
    static func purgeTombstones(of pool: String, in transaction: any SQLTransaction) throws {
        let now = try transaction.time()
        try transaction.run(
            "DELETE FROM pool_records WHERE pool = \(pool) AND value IS NULL AND changed_ms < \(now - tombstoneRetention)"
        )
        // The newest of the old commits stays, because a recent cache may have it.
        try transaction.run(
            """
            DELETE FROM pool_records WHERE pool = \(commitHistoryName(of: pool)) AND version < (
                SELECT max(version) FROM pool_records WHERE pool = \(commitHistoryName(of: pool)) AND changed_ms < \(now - tombstoneRetention))
            """
        )
    }

    /// Deletes up to `limit` uses that ended more than `age` ago, and returns their number.
    static func purgeUses(of pool: String, olderThan age: Duration, limit: Int, in transaction: any SQLTransaction)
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
