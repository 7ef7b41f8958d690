// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The table in which a database keeps the highest fencing token of every resource.
public struct FencedTokenTable: Hashable, Sendable {
    /// Its name, quoted, with the schema where there is one.
    let name: SQL

    /// Creates a reference to a token table, whose name can be qualified as `schema.table`.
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

    /// Compares the token of each resource, and keeps it if it is the highest.
    ///
    /// - Throws: `StaleGrantError`; ``StorageError``.
    func admit(_ resources: [FencedResource], _ token: FencingToken, in transaction: any SQLTransaction) throws {
        let steps: [[SQL]] = resources.map { admission(of: $0, token, transaction.dialect) }
        var answers: ArraySlice<[SQLRow]> = try transaction.rows(ofEach: Array(steps.joined()))[...]
        for (resource, statements) in zip(resources, steps) {
            let own: [[SQLRow]] = answers.prefix(statements.count).suffix(2)
            answers.removeFirst(statements.count)
            guard let kept = own[1].first else {
                throw StorageError(.conflict, "the fencing token of \(resource) was purged concurrently")
            }
            let highest: FencingToken = try kept.get("token")
            guard highest == token else {
                throw StaleGrantError(resource: resource, token: token, highestToken: highest)
            }
            if !own[0].isEmpty, let purged: FencingToken = try kept.get("purged"), purged >= token {
                throw StaleGrantError(resource: resource, token: token, highestToken: purged)
            }
        }
    }

    /// The statements of an admission; none depends on the result of another, so they can be pipelined.
    ///
    /// Writers whose token is stored already share the row, while a newer holder waits for all of them. A row lock would let new
    /// sharers overtake that holder, so all queue on an advisory lock first.
    private func admission(of resource: FencedResource, _ token: FencingToken, _ dialect: SQLDialect) -> [SQL] {
        let (key, line): (String, SQL) = (resource.storageKey, Self.line(for: resource))
        let stored: SQL = "FROM \(sql: name) WHERE resource = \(key)"
        let queue: SQL = """
            SELECT CASE WHEN (SELECT token \(sql: stored)) = \(token) THEN CAST(pg_advisory_xact_lock_shared(\(sql: line)) AS text)
            ELSE CAST(pg_advisory_xact_lock(\(sql: line)) AS text) END AS place
            """
        // A sharer must not write the row, or two of them would wait for each other.
        let raise: SQL = """
            INSERT INTO \(sql: name) AS kept (resource, token) SELECT \(key), \(token)
            WHERE NOT EXISTS (SELECT 1 \(sql: stored) AND token >= \(token))
            ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE kept.token <= excluded.token RETURNING token
            """
        // It follows the write, which may have waited for a purge.
        let check: SQL = """
            SELECT token, (SELECT token FROM \(sql: name) WHERE resource = \(Self.purgedKey)) AS purged
            \(sql: stored) \(sql: dialect.forShare)
            """
        return dialect.locksRows ? [queue, raise, check] : [raise, check]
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
        try transaction.row("SELECT token FROM \(sql: name) WHERE resource = \(resource.storageKey)")?.get("token")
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
        try transaction.run(
            """
            INSERT INTO \(sql: name) AS kept (resource, token) VALUES (\(Self.purgedKey), \(token))
            ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE kept.token <= excluded.token
            """
        )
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
