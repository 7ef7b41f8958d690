// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The table in which a database keeps the highest fencing token of every resource.
public struct FencedTokenTable: Hashable, Sendable {
    /// The quoted table name, qualified with its schema if it has one.
    let name: SQL

    /// Creates a reference to a token table, whose name can be qualified as `schema.table`.
    public init(_ name: String = "fencing_tokens") {
        self.name = .identifier(name)
    }

    /// Creates a reference from a name that is already quoted.
    init(quotedName: String) {
        name = SQL(stringLiteral: quotedName)
    }

    /// Creates the table if it does not exist.
    func create(in transaction: any SQLTransaction) throws(StorageError) {
        let dialect = transaction.dialect
        try transaction.run(
            """
            CREATE TABLE IF NOT EXISTS \(sql: name)
                (resource \(sql: dialect.textType) NOT NULL PRIMARY KEY, token \(sql: dialect.integerType) NOT NULL)
            """
        )
    }

    /// Rejects a token that is stale for any of the resources, and otherwise stores it as their highest.
    ///
    /// - Throws: `StaleGrantError`; ``StorageError``.
    func admit(_ resources: [FencedResource], _ token: FencingToken, in transaction: any SQLTransaction) throws {
        let steps: [[SQL]] = resources.map { admissionStatements(of: $0, token, transaction.dialect) }
        var results: ArraySlice<[SQLRow]> = try transaction.rows(ofEach: Array(steps.joined()))[...]
        for (resource, statements) in zip(resources, steps) {
            let ownResults: [[SQLRow]] = results.prefix(statements.count).suffix(2)
            results.removeFirst(statements.count)
            guard let stored = ownResults[1].first else {
                throw StorageError(.conflict, "the fencing token of \(resource) was purged concurrently")
            }
            let highest: FencingToken = try stored.get("token")
            guard highest == token else {
                throw StaleGrantError(resource: resource, token: token, highestToken: highest)
            }
            if !ownResults[0].isEmpty, let purged: FencingToken = try stored.get("purged"), purged >= token {
                throw StaleGrantError(resource: resource, token: token, highestToken: purged)
            }
        }
    }

    /// Returns the statements that check and store a token; they can be pipelined, as none needs another's result.
    ///
    /// Writers whose token is already stored take a shared lock on the row, and a newer holder waits for all of them.
    /// With a row lock alone, new shared lockers could starve that holder, so all writers first queue on an advisory
    /// lock.
    private func admissionStatements(of resource: FencedResource, _ token: FencingToken, _ dialect: SQLDialect) -> [SQL]
    {
        let key: String = resource.storageKey
        let line: SQL = Self.advisoryLockKey(for: resource)
        let stored: SQL = "FROM \(sql: name) WHERE resource = \(key)"
        let queue: SQL = """
            SELECT CASE WHEN (SELECT token \(sql: stored)) = \(token) THEN CAST(pg_advisory_xact_lock_shared(\(sql: line)) AS text)
            ELSE CAST(pg_advisory_xact_lock(\(sql: line)) AS text) END AS place
            """
        // A writer with a shared lock must not update the row, or two such writers would deadlock.
        let raise: SQL = """
            INSERT INTO \(sql: name) AS kept (resource, token) SELECT \(key), \(token)
            WHERE NOT EXISTS (SELECT 1 \(sql: stored) AND token >= \(token))
            ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE kept.token <= excluded.token RETURNING token
            """
        // The check runs after the write, because the write may have waited for a concurrent purge.
        let check: SQL = """
            SELECT token, (SELECT token FROM \(sql: name) WHERE resource = \(FencingToken.purgeFloorKey)) AS purged
            \(sql: stored) \(sql: dialect.forShare)
            """
        return dialect.locksRows ? [queue, raise, check] : [raise, check]
    }

    /// Returns the key of the PostgreSQL advisory lock on which the writers of a resource queue.
    private static func advisoryLockKey(for resource: FencedResource) -> SQL {
        // The hash seed avoids collisions with other users of advisory locks.
        "hashtextextended(\(resource.storageKey), 7234817203468)"
    }

    /// Returns the highest stored token of a resource, or nil if there is none or it was purged.
    func highestToken(
        of resource: FencedResource,
        in transaction: any SQLTransaction
    ) throws(StorageError) -> FencingToken? {
        try transaction.row("SELECT token FROM \(sql: name) WHERE resource = \(resource.storageKey)")?.get("token")
    }

    // MARK: Purging

    /// Deletes all tokens up to `token`, except those that a running write has locked.
    ///
    /// `token` is stored as the purge floor, which replaces the deleted tokens in later checks.
    ///
    /// - Returns: The number of tokens deleted.
    func purge(upTo token: FencingToken, in transaction: any SQLTransaction) throws(StorageError) -> Int {
        try transaction.run(
            """
            INSERT INTO \(sql: name) AS kept (resource, token) VALUES (\(FencingToken.purgeFloorKey), \(token))
            ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE kept.token <= excluded.token
            """
        )
        return try transaction.run(
            """
            DELETE FROM \(sql: name) WHERE resource IN (
                SELECT resource FROM \(sql: name) WHERE token <= \(token) AND resource <> \(FencingToken.purgeFloorKey)
                \(sql: transaction.dialect.forUpdateSkippingLocked)
            )
            """
        )
    }
}
