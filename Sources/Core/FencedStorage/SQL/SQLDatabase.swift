// SPDX-License-Identifier: Apache-2.0

public import RedlockSupport

/// An SQL database that checks fencing tokens in the same transaction as the writes that they guard.
///
/// `SQLiteDatabase` and `PostgreSQLDatabase` conform, and run the same statements; see ``SQL`` and ``SQLDialect``.
///
/// ```swift
/// try await redlock.withLock("orders/42") { lease in
///     try await database.write(under: lease) { transaction in
///         try transaction.run("UPDATE orders SET state = 'paid' WHERE id = \(42)")
///     }
/// }
/// ```
///
/// A transaction's body is synchronous and runs on a database thread that may block, so it cannot suspend while it
/// holds locks. Do no other I/O in it. A failed statement rolls the transaction back, even if the body catches the
/// error.
public protocol SQLDatabase: Sendable {
    /// The SQL dialect of the database.
    var dialect: SQLDialect { get }

    /// The table that holds the fencing tokens for ``TokenPlacement/table``.
    var tokenTable: FencedTokenTable { get }

    /// Runs a closure in one transaction, and commits if it returns.
    ///
    /// - Parameters:
    ///   - access: Whether the body may write.
    ///   - deadline: The latest time for the commit, or `nil` to apply only the database's timeouts.
    ///   - body: The statements. If it throws, the transaction is rolled back.
    /// - Returns: The result of the body.
    /// - Throws: ``StorageError``; the body's error; `CancellationError`, in which case nothing was written.
    func transaction<Value: Sendable>(
        _ access: SQLAccess,
        by deadline: TransactionDeadline?,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value

    /// Runs one statement in its own transaction, without checking a fencing token.
    ///
    /// PostgreSQL needs one round trip instead of three. Use it only for idempotent statements: after `outcomeUnknown`
    /// the statement may still run later, so ``resolve(_:)`` cannot determine the outcome.
    ///
    /// - Returns: The rows of a query or a `RETURNING` clause.
    /// - Throws: ``StorageError``; `CancellationError`, in which case nothing was written.
    @discardableResult
    func run(_ statement: SQL) async throws -> [SQLRow]

    /// Returns a stream that signals when the data of a topic may have changed.
    ///
    /// It yields at the start, after any process commits a transaction that called
    /// ``SQLTransaction/announceChange(of:)``, and whenever a change may have been missed. Events have no payload and
    /// can coalesce. The stream ends when the database is shut down or released.
    ///
    /// PostgreSQL uses `LISTEN` on a pooled connection; behind a pooler or on a crowded server, a timer fires twice a
    /// second instead. SQLite files are polled 50 times a second, and any commit counts.
    ///
    /// - Parameter topic: A name shared by writers and listeners, of at most 1,000 bytes.
    func changes(of topic: String) -> AsyncStream<Void>
}

/// A closure that returns the latest time for a commit, called repeatedly because renewing a lease extends it.
public typealias TransactionDeadline = @Sendable () -> ContinuousClock.Instant

/// Throws `timedOut` if the commit deadline has passed; call it only before the commit.
func requireTime(
    before deadline: TransactionDeadline?,
    otherwise problem: @autoclosure () -> String = "the transaction timed out"
) throws(StorageError) {
    guard let deadline, ContinuousClock.now >= deadline() else { return }
    throw StorageError(.timedOut, "\(problem()); nothing was written")
}

/// The access mode of a transaction.
@nonexhaustive public enum SQLAccess: Hashable, Sendable {
    /// Read-only access, which rejects statements that write.
    case reading
    /// Read and write access.
    case writing
}

extension FencedGrant {
    /// The grant's expiry as a transaction deadline that follows renewals, or nil if the expiry is unknown.
    var deadline: TransactionDeadline? {
        guard let first = endOfValidity else { return nil }
        return { self.endOfValidity ?? first }
    }
}

extension SQLDatabase {
    /// Runs one statement in its own write transaction.
    @discardableResult
    public func run(_ statement: SQL) async throws -> [SQLRow] {
        try await write { try $0.rows(statement) }
    }

    /// Runs queries in one read-only transaction.
    ///
    /// - Throws: ``StorageError``; the body's error; `CancellationError`.
    public func read<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await transaction(.reading, by: nil, body)
    }

    /// Runs statements in one transaction without checking a fencing token.
    ///
    /// - Throws: ``StorageError``, with `outcomeUnknown` if the transaction may have committed; the body's error;
    ///   `CancellationError`, in which case nothing was written.
    @discardableResult
    public func write<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await transaction(.writing, by: nil, body)
    }

    /// Checks the fencing token and runs statements in the same transaction.
    ///
    /// The transaction is rolled back if the grant has an expiry and reaches it before the commit. Renewals extend it.
    ///
    /// - Parameters:
    ///   - grant: The lease to write under.
    ///   - tokens: The location of the highest token. Defaults to the token table.
    ///   - body: The statements. If it throws, the transaction is rolled back.
    /// - Returns: The result of the body.
    /// - Throws: `StaleGrantError` before the body runs; ``StorageError``, with `timedOut` if the grant expired, or
    ///   `outcomeUnknown` if it may have committed; the body's error; `CancellationError`, after a rollback.
    @discardableResult
    public func write<Value: Sendable>(
        under grant: some FencedGrant,
        tokens: TokenPlacement = .table,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try grant.validate()
        let admission = FencedAdmission(grant, tokens: tokens, table: tokenTable)
        let deadline = grant.deadline
        return try await transaction(.writing, by: deadline) { transaction in
            try requireTime(before: deadline, otherwise: "the lease of \(admission.resourceNames) has expired")
            try admission.admit(in: transaction)
            return try body(transaction)
        }
    }

    /// Returns the highest token in the token table for a resource, or `nil` if there is none or it was purged.
    ///
    /// - Parameter resource: An element of `FencedGrant.fencedResources`.
    /// - Throws: ``StorageError``.
    public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
        let table = tokenTable
        return try await read { try table.highestToken(of: resource, in: $0) }
    }

    /// Deletes old fencing tokens from the token table.
    ///
    /// Call it daily from any process, or the table keeps a row for every lock name. A token's value gives its age, so
    /// purge only tokens issued by this package. Tokens in use by a running write, or stored in guarded rows, are not
    /// deleted.
    ///
    /// The purge records one floor for all names. A name without a row then rejects every token up to the floor with
    /// `StaleGrantError`, so a message delayed by weeks changes nothing. That includes a lease held for longer than
    /// `age`, whose holder must acquire the lock again.
    ///
    /// - Parameter age: The minimum age of a deleted token. At least 15 days, as a token can be 14 days behind the
    ///   clock.
    /// - Returns: The number of tokens deleted.
    /// - Throws: ``StorageError``, with `invalidArgument` for a shorter age.
    @discardableResult
    public func purgeTokens(olderThan age: Duration) async throws -> Int {
        try FencingToken.requirePurgeable(age: age)
        let table = tokenTable
        return try await write { transaction in
            let oldest = try transaction.clockMilliseconds() - age.milliseconds
            guard oldest > 0 else { return 0 }
            return try table.purge(upTo: FencingToken(rawValue: oldest * 1_000), in: transaction)
        }
    }

    /// Determines whether a write that threw `outcomeUnknown` was committed.
    ///
    /// The commit may still be in flight, so the query must lock a row that the write changed, which waits for the
    /// write to end. Select the row by its key alone:
    ///
    /// ```swift
    /// let attempt = UUID().uuidString
    /// do {
    ///     try await database.write { try $0.run("UPDATE jobs SET attempt = \(attempt) WHERE name = \(name)") }
    /// } catch let error as StorageError where error.code == .outcomeUnknown {
    ///     let wasCommitted = try await database.resolve { transaction in
    ///         try transaction.row("""
    ///             SELECT attempt FROM jobs WHERE name = \(name) \(sql: transaction.dialect.forUpdate)
    ///             """)?.get("attempt") == attempt
    ///     }
    /// }
    /// ```
    ///
    /// Test for a mark unique to this attempt, never for the row's existence, and do not act on the write until it is
    /// resolved. Connection failures and conflicts are retried for 3 seconds.
    ///
    /// - Parameter wasCommitted: The query, which must lock a row that the write changed.
    /// - Returns: The result of the query.
    /// - Throws: ``StorageError`` if the query fails too, in which case the outcome is still unknown.
    public func resolve<Value: Sendable>(
        _ wasCommitted: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        // The server may be restarting.
        try await Retry(.system, for: .seconds(3)).run(if: { [.unreachable, .conflict].contains($0.code) }) {
            try await transaction(.writing, by: nil, wasCommitted)
        }
    }
}
