// SPDX-License-Identifier: Apache-2.0

public import RedlockSupport

/// A database in which the data, the fencing tokens and the records of a module stand side by side, so that one transaction
/// decides about all of them.
///
/// There is one for SQLite (`SQLiteDatabase`) and one for PostgreSQL (`PostgreSQLDatabase`); statements are written once, see
/// ``SQL`` and ``SQLDialect``.
///
/// ```swift
/// try await redlock.withLock("orders/42") { lease in
///     try await database.write(under: lease) { transaction in
///         try transaction.run("UPDATE orders SET state = 'paid' WHERE id = \(42)")
///     }
/// }
/// ```
///
/// The body of a transaction is synchronous and runs on a thread of the database where waiting is allowed: there is one hop of
/// threads for each transaction, and nothing can suspend while it holds locks. Do nothing in it but compute and ask the
/// database.
public protocol SQLDatabase: Sendable {
    /// What differs between the databases.
    var dialect: SQLDialect { get }

    /// Where the fencing tokens are kept that stand in no row of their own.
    var tokenTable: FencedTokenTable { get }

    /// Runs the body in one transaction, which stays if the body returns.
    ///
    /// - Parameters:
    ///   - access: whether the body may write.
    ///   - deadline: tells by when the transaction must be committed; nil for the limits of the database alone.
    ///   - body: the statements. If it throws, nothing of the transaction stays.
    /// - Returns: what the body returned.
    /// - Throws: ``StorageError``; what the body throws; `CancellationError` if the task was cancelled, and then nothing was
    ///   written.
    func transaction<Value: Sendable>(
        _ access: SQLAccess,
        by deadline: TransactionDeadline?,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value

    /// Runs one statement as a transaction of its own.
    ///
    /// It may write. PostgreSQL is asked once for it, where a transaction of one statement takes three questions. After
    /// `outcomeUnknown`, it may still be carried out later, so that ``resolve(_:)`` cannot tell: use it for what may happen twice.
    ///
    /// - Returns: all rows of its answer, as of a statement with RETURNING.
    /// - Throws: ``StorageError``, of which `outcomeUnknown` says that the statement may have been run; `CancellationError`, and then
    ///   nothing was written.
    @discardableResult
    func run(_ statement: SQL) async throws -> [SQLRow]

    /// Tells when to look at the database again: a hint that carries nothing, in place of looking all the time.
    ///
    /// There is an element at the beginning, after every transaction that announced the topic
    /// (``SQLTransaction/announceChange(of:)``) and was committed, in any process, and whenever one may have been missed. Those
    /// that come while nothing waits for them are one. It ends when the database is shut down, or with its last reference.
    ///
    /// PostgreSQL uses LISTEN, or a timer behind a pooler. The time of an SQLite file is looked at 50 times a second.
    ///
    /// - Parameter topic: a name that writers and listeners agree on, of at most 1,000 bytes.
    func changes(of topic: String) -> AsyncStream<Void>
}

/// Tells by when a transaction must be committed: asked again and again, as the renewal of a lease moves it.
public typealias TransactionDeadline = @Sendable () -> ContinuousClock.Instant

/// Throws once a transaction must have been committed, before anything of it is.
func requireTime(
    before deadline: TransactionDeadline?,
    otherwise problem: @autoclosure () -> String = "the transaction timed out"
) throws(StorageError) {
    guard let deadline, ContinuousClock.now >= deadline() else { return }
    throw StorageError(.timedOut, "\(problem()); nothing was written")
}

/// What a transaction is for.
@nonexhaustive public enum SQLAccess: Hashable, Sendable {
    /// It only reads; a statement that writes is refused.
    case reading
    /// It reads and writes.
    case writing
}

extension FencedGrant {
    /// The end of the grant, as a transaction asks for it; nil if it is not known.
    var deadline: TransactionDeadline? {
        guard let first = endOfValidity else { return nil }
        return { self.endOfValidity ?? first }
    }
}

extension SQLDatabase {
    /// Runs one statement as a transaction of its own: for databases that know no shorter way.
    @discardableResult
    public func run(_ statement: SQL) async throws -> [SQLRow] {
        try await write { try $0.rows(statement) }
    }

    /// Runs queries in one transaction.
    ///
    /// - Throws: ``StorageError``; what the body throws; `CancellationError`.
    public func read<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await transaction(.reading, by: nil, body)
    }

    /// Runs statements in one transaction that compares no token: for what is not locked, or what other statements decide.
    ///
    /// - Throws: ``StorageError``, of which `outcomeUnknown` says that the transaction may have been committed; what the body
    ///   throws; `CancellationError`, and then nothing was written.
    @discardableResult
    public func write<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await transaction(.writing, by: nil, body)
    }

    /// Runs statements in one transaction with the comparison of the fencing token.
    ///
    /// Nothing is committed behind the end of the grant, where the grant tells it: the transaction is undone then. A lease that is
    /// renewed meanwhile ends later.
    ///
    /// - Parameters:
    ///   - grant: the lease to write under.
    ///   - tokens: where the highest token is kept.
    ///   - body: the statements. If it throws, nothing of the transaction stays.
    /// - Returns: what the body returned.
    /// - Throws: `StaleGrantError`, in which case the body was not run; ``StorageError``, of which `outcomeUnknown` says that the
    ///   transaction may have been committed, and `timedOut` that the grant is over; what the body throws;
    ///   `CancellationError`, and then nothing was written.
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
            try requireTime(before: deadline, otherwise: "the lease of \(admission.names) has expired")
            try admission.admit(in: transaction)
            return try body(transaction)
        }
    }

    /// The highest token that was written with; nil if nothing was written under a grant of the resource, or its token was
    /// purged.
    ///
    /// - Parameter resource: one of `FencedGrant.fencedResources`.
    /// - Throws: ``StorageError``.
    public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
        let table = tokenTable
        return try await read { try table.highestToken(of: resource, in: $0) }
    }

    /// Deletes the fencing tokens that are older than a time, so that names which come and go leave nothing behind.
    ///
    /// A token begins with the time, so its number tells its age. What was deleted is remembered by one number: from then on, a
    /// write under any token up to that one is refused with `StaleGrantError`, whichever resource it is of, so that a message
    /// which is delivered after weeks changes nothing. A lease that has been held for longer than the age is refused as well,
    /// and its holder goes on under a new one; but what is being written with at this moment is not deleted.
    ///
    /// Call it once a day, from any process. It is for tokens that clients of this package were granted; numbers from elsewhere
    /// may be no times. Tokens that stand in rows of their own end with these rows (``TokenPlacement``).
    ///
    /// - Parameter age: 15 days or more, as counters may be 14 days behind the time.
    /// - Returns: how many tokens were deleted.
    /// - Throws: ``StorageError``, with `invalidArgument` for a shorter age.
    @discardableResult
    public func purgeTokens(olderThan age: Duration) async throws -> Int {
        guard age >= .seconds(15 * 86_400) else {
            throw StorageError(
                .invalidArgument,
                "tokens of the last 15 days may be in use and cannot be purged"
            )
        }
        let table = tokenTable
        return try await write { transaction in
            let oldest = try transaction.clockMilliseconds() - age.milliseconds
            guard oldest > 0 else { return 0 }
            return try table.purge(upTo: FencingToken(rawValue: oldest * 1_000), in: transaction)
        }
    }

    /// Finds out whether a transaction of `write` was committed that had no answer.
    ///
    /// A commit without an answer may still be under way, so that a plain look at the data may see it missing and be wrong a
    /// moment later. The question therefore locks a row that the lost transaction wrote as well, and so waits for its end:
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
    /// Ask for what only this attempt has written, never for whether there is a row. Until it is resolved, nothing may be
    /// answered, begun or undone.
    ///
    /// - Parameter wasCommitted: the question, which must lock a row that the lost transaction wrote.
    /// - Returns: what the question found.
    /// - Throws: ``StorageError`` if the question cannot be asked either; the outcome is as unknown as before.
    public func resolve<Value: Sendable>(
        _ wasCommitted: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        // The server may be restarting.
        try await Retry(.system, for: .seconds(3)).run(if: { [.unreachable, .conflict].contains($0.code) }) {
            try await transaction(.writing, by: nil, wasCommitted)
        }
    }
}
