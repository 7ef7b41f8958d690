// SPDX-License-Identifier: Apache-2.0

#if GRDB

    public import GRDB
    public import RedlockSupport

    /// A fenced store for an SQLite database that any number of processes write with GRDB.
    ///
    /// ```swift
    /// let store = try await SQLiteGuard(DatabaseQueue(path: "orders.sqlite"))
    /// try await redlock.withLock("orders/42") { lease in
    ///     try await store.write(lease) { db in
    ///         try db.execute(sql: "UPDATE orders SET state = 'paid' WHERE id = 42")
    ///     }
    /// }
    /// ```
    ///
    /// Tokens are checked and recorded in the same transaction as your statements; writes that bypass the guard are not
    /// checked. With GRDB's defaults for a `DatabasePool`, a power failure can lose the latest acknowledged writes
    /// together with their tokens. For statements that also run on PostgreSQL, use ``SQLiteDatabase``.
    public struct SQLiteGuard: FencedStore {
        /// A closure that runs the statements of one transaction.
        public typealias Write = @Sendable (Database) throws -> Void

        private let writer: any DatabaseWriter
        private let database: SQLiteDatabase

        /// Creates a guard, and the token table if it is missing.
        ///
        /// - Parameters:
        ///   - database: A GRDB queue or pool. With several processes, set a `busyMode` that waits, or concurrent
        ///     writes fail.
        ///   - table: The name of the token table.
        /// - Throws: ``StorageError``.
        public init(_ database: any DatabaseWriter, table: String = "fencing_tokens") async throws {
            writer = database
            self.database = try await SQLiteDatabase(database, tokenTable: FencedTokenTable(table))
        }

        /// Checks the fencing token and runs statements in the same transaction.
        ///
        /// - Parameters:
        ///   - grant: The lease to write under. Its expiry is not checked.
        ///   - updates: The statements. If the closure throws, the transaction is rolled back.
        /// - Returns: The result of the closure.
        /// - Throws: `StaleGrantError` before the closure runs; the closure's error; ``StorageError``; GRDB's
        ///   `DatabaseError` if a statement fails or the database is busy; `CancellationError`, in which case nothing
        ///   was written.
        @discardableResult
        public func write<Result: Sendable>(
            _ grant: some FencedGrant,
            _ updates: @escaping @Sendable (Database) throws -> Result
        ) async throws -> Result {
            try await writer.write { database in
                try admit(grant, in: database)
                return try updates(database)
            }
        }

        /// Checks the fencing token and applies a write atomically; see ``FencedStore``.
        public func apply(_ write: @escaping Write, under grant: some FencedGrant) async throws {
            try await self.write(grant, write)
        }

        /// Checks and records the fencing token in a GRDB transaction that you have begun.
        ///
        /// Call it first, because earlier writes are not guarded. Calling it outside a transaction traps.
        ///
        /// - Throws: `StaleGrantError`; let it propagate, so that the transaction is rolled back.
        public func admit(_ grant: some FencedGrant, in database: Database) throws {
            try grant.validate()
            precondition(database.isInsideTransaction, "outside a transaction, a token guards nothing")
            let transaction = OpenTransaction(.sqlite, GRDBRunner(database: database))
            defer { transaction.end() }
            try FencedAdmission(grant, tokens: .table, table: self.database.tokenTable).admit(in: transaction)
        }

        /// Returns the highest token recorded for a resource, or `nil` if there is none.
        public func highestToken(of resource: FencedResource) async throws -> FencingToken? {
            try await database.highestToken(of: resource)
        }
    }

#endif
