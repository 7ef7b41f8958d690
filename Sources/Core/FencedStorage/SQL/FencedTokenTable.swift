// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The table in which a database keeps the highest fencing token of every resource.
public struct FencedTokenTable: Hashable, Sendable {
    /// Its name, quoted, with the schema where there is one.
    let name: SQL

    /// A table of that name; a dot separates the name of a schema.
    public init(_ name: String = "fencing_tokens") {
        self.name = .identifier(name)
    }

    /// A table by its name as the database writes it.
    init(quotedName: String) {
        name = SQL(stringLiteral: quotedName)
    }

    /// Makes the table, if it is not there.
    func create(in transaction: any SQLTransaction) throws(StorageError) {
        let dialect = transaction.dialect
        try transaction.run(
            """
            CREATE TABLE IF NOT EXISTS \(sql: name)
                (resource \(sql: dialect.textType) NOT NULL PRIMARY KEY, token \(sql: dialect.integerType) NOT NULL)
            """
        )
    }

    /// Compares the token of a resource, and keeps it if it is the highest.
    ///
    /// - Throws: `StaleGrantError`; ``StorageError``.
    func admit(_ resource: FencedResource, _ token: FencingToken, in transaction: any SQLTransaction) throws {
        if transaction.dialect.locksRows {
            if try admitByShare(resource, token, in: transaction) { return }
            _ = try transaction.rows("SELECT pg_advisory_xact_lock(\(sql: Self.line(for: resource)))")
        }
        // Waits for the transaction that has the row, and then looks at what that left.
        guard try raise(resource.storageKey, to: token, in: transaction) else {
            let highest = try highestToken(of: resource, in: transaction)
            throw StaleGrantError(resource: resource, token: token, highestToken: highest ?? token)
        }
        // Asked behind the write, which may have waited for the end of a purge.
        if let purged = try self.token(for: Self.purgedKey, in: transaction), purged >= token {
            throw StaleGrantError(resource: resource, token: token, highestToken: purged)
        }
    }

    /// Shares the row with other writers under the same grant, if its token is in it already: they need not wait for one
    /// another, while a newer holder still waits for all of them.
    ///
    /// A share is never raised to more: two transactions that share the row would wait for each other. Nor would a newer holder
    /// that waits for the row keep others from sharing it: so all stand in one line first, in which none overtakes another.
    ///
    /// - Returns: false if the token must be written first.
    /// - Throws: `StaleGrantError` if a higher one is there; ``StorageError``.
    private func admitByShare(
        _ resource: FencedResource,
        _ token: FencingToken,
        in transaction: any SQLTransaction
    ) throws -> Bool {
        // Without a lock of the row, and with a place in the line only where it is to be shared.
        let found = try transaction.row(
            """
            SELECT token, CASE WHEN token = \(token)
                THEN CAST(pg_advisory_xact_lock_shared(\(sql: Self.line(for: resource))) AS text) END AS place
            FROM \(sql: name) WHERE resource = \(resource.storageKey)
            """
        )
        guard try found?.get("token") == token else { return false }
        let kept = try self.token(for: resource.storageKey, in: transaction, locking: transaction.dialect.forShare)
        guard let kept else {
            throw StorageError(.conflict, "the fencing token of \(resource) was purged concurrently")
        }
        // Meanwhile it can only have become higher.
        guard kept == token else { throw StaleGrantError(resource: resource, token: token, highestToken: kept) }
        return true
    }

    /// The line in which writers under one resource stand: a lock of PostgreSQL that is no row's.
    private static func line(for resource: FencedResource) -> SQL {
        // The second number keeps it apart from other uses of these locks.
        "hashtextextended(\(resource.storageKey), 7234817203468)"
    }

    /// The highest token that was written with; nil if there was none, or it was purged.
    func highestToken(
        of resource: FencedResource,
        in transaction: any SQLTransaction
    ) throws(StorageError) -> FencingToken? {
        try token(for: resource.storageKey, in: transaction)
    }

    private func token(
        for key: String,
        in transaction: any SQLTransaction,
        locking lock: SQL = ""
    ) throws(StorageError) -> FencingToken? {
        try transaction.row("SELECT token FROM \(sql: name) WHERE resource = \(key) \(sql: lock)")?.get("token")
    }

    /// Keeps a token unless a higher one is there.
    ///
    /// - Returns: whether it is kept.
    private func raise(
        _ key: String,
        to token: FencingToken,
        in transaction: any SQLTransaction
    ) throws(StorageError) -> Bool {
        let count = try transaction.run(
            """
            INSERT INTO \(sql: name) AS kept (resource, token) VALUES (\(key), \(token))
            ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE kept.token <= excluded.token
            """
        )
        return count > 0
    }

    // MARK: Purging

    /// Where the table keeps the token up to which all may have been purged: no resource has that key.
    private static let purgedKey = "\u{1F}purged"

    /// Deletes the tokens up to a number, but for those that are being written with at this moment.
    ///
    /// The number stays: from then on it stands for all that were deleted.
    ///
    /// - Returns: how many there were.
    func purge(upTo token: FencingToken, in transaction: any SQLTransaction) throws(StorageError) -> Int {
        _ = try raise(Self.purgedKey, to: token, in: transaction)
        return try transaction.run(
            """
            DELETE FROM \(sql: name) WHERE resource IN (
                SELECT resource FROM \(sql: name) WHERE token <= \(token) AND resource <> \(Self.purgedKey)
                \(sql: transaction.dialect.forUpdateSkippingLocked)
            )
            """
        )
    }
}
