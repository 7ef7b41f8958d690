// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import CSQLite
    import RedlockSupport
    import PlatformLibc

    /// A connection of the C library, which waits for other processes no longer than it may.
    ///
    /// `@unchecked Sendable`: its owner calls it from one thread at a time.
    final class SQLiteSession: SQLRunner, @unchecked Sendable {
        /// How many statements are kept prepared.
        private static let mostStatements = 256

        private let database: OpaquePointer
        /// Must outlive the connection.
        private let clock: SQLiteClock?
        private let busyTimeout: Duration
        private var isClosed: Bool = false
        /// The prepared statements, by their texts.
        private var statements: [StatementText: SQLiteStatement] = [:]
        /// The statement that ran last, which a bulk write repeats.
        private var latest: (text: StatementText, statement: SQLiteStatement)?
        /// What the transaction is for.
        private var access = SQLAccess.writing
        /// Set once the transaction is to end without a commit; nil where nothing may end it.
        private var isCancelled: AtomicFlag?
        /// When it has waited for long enough.
        private var endOfWait = ContinuousClock.now

        /// Opens a database; see ``SQLiteConnection``.
        init(path: String?, busyTimeout: Duration, keepsJournalMode: Bool = false, clock: SQLiteClock? = nil)
            throws(StorageError)
        {
            if let path { PrivateFile.createIfMissing(at: path) }
            database = try Self.open(path ?? ":memory:", clock)
            self.clock = clock
            self.busyTimeout = busyTimeout.bounded
            installHandlers()
            redlock_sqlite_refuse_quoted_texts(database)
            try execute("PRAGMA foreign_keys = ON")
            guard let path else { return }
            if !keepsJournalMode { try putLogInFront(of: path) }
            // A write is on the disk before it is confirmed; without the second, disks of Apple's systems may keep it in their cache.
            try execute("PRAGMA synchronous = FULL")
            try execute("PRAGMA fullfsync = ON")
        }

        deinit { close() }

        /// The last connection to close moves the WAL into the database file.
        func close() {
            guard !isClosed else { return }
            isClosed = true
            // Those that are left would keep it open.
            (statements, latest) = ([:], nil)
            sqlite3_close(database)
        }

        // MARK: Transactions

        /// Runs the body in one transaction, which stays if the body returns.
        ///
        /// - Parameter isCancelled: ends it as soon as it is set, also inside of a statement, or while it waits for
        ///   another process.
        func transaction<Value>(
            _ access: SQLAccess,
            unless isCancelled: AtomicFlag,
            _ body: (any SQLRunner) throws -> Value
        ) throws -> Value {
            if isCancelled.isSet { throw CancellationError() }
            guard !isClosed else { throw StorageError(.unreachable, "the database is closed") }
            self.access = access
            self.isCancelled = isCancelled
            do {
                // The right to write is taken at once: after a first read, it could come too late for what was read.
                try execute(access == .reading ? "BEGIN" : "BEGIN IMMEDIATE")
                let value = try body(self)
                if isCancelled.isSet { throw CancellationError() }
                // SQLite would tell of an interruption even where the commit was done.
                self.isCancelled = nil
                try commit()
                return value
            } catch {
                self.isCancelled = nil
                // Some errors have undone it already.
                if sqlite3_get_autocommit(database) == 0 { sqlite3_exec(database, "ROLLBACK", nil, nil, nil) }
                throw error
            }
        }

        private func commit() throws(StorageError) {
            do throws(StorageError) {
                try execute("COMMIT")
            } catch {
                // The disk may have it all the same, and then it is there after a crash.
                guard sqlite3_errcode(database) == SQLITE_IOERR else { throw error }
                throw StorageError(
                    .outcomeUnknown,
                    "the commit could not be synced, and may have succeeded: \(error.message)"
                )
            }
        }

        /// Runs a statement, which must not end the transaction.
        func answer(to text: String, _ values: [SQLValue]) throws(StorageError) -> SQLAnswer {
            if mustStop { throw StorageError(.timedOut, "the transaction was cancelled") }
            let statement = try prepared(text)
            guard access == .writing || statement.isReadOnly else {
                throw StorageError(.refused, "a read-only transaction cannot write")
            }
            let formerCount = sqlite3_total_changes(database)
            let rows = try statement.run(with: values)
            // What followed would be written without the guard.
            guard sqlite3_get_autocommit(database) == 0 else {
                throw StorageError(
                    .outcomeUnknown,
                    "a statement ended the transaction: earlier statements may be committed"
                )
            }
            // The count of the last statement that changed something stays until the next such statement.
            let hasChanged = sqlite3_total_changes(database) != formerCount
            return SQLAnswer(rows: rows, affectedRowCount: hasChanged ? Int(sqlite3_changes(database)) : 0)
        }

        private func execute(_ text: String) throws(StorageError) {
            _ = try prepared(text).run(with: [])
        }

        private func prepared(_ text: String) throws(StorageError) -> SQLiteStatement {
            let key = StatementText(text: text)
            if let latest, latest.text == key { return latest.statement }
            if statements.count >= Self.mostStatements { statements = [:] }
            let statement = if let known = statements[key] { known } else { try SQLiteStatement(text, in: database) }
            (statements[key], latest) = (statement, (key, statement))
            return statement
        }

        // MARK: Waiting

        private var mustStop: Bool { isCancelled?.isSet ?? false }

        /// Has SQLite ask, while it waits for another process and in the middle of long statements, whether to go on.
        private func installHandlers() {
            let session = Unmanaged.passUnretained(self).toOpaque()
            sqlite3_busy_handler(database, { SQLiteSession.of($0).waits(attempt: $1) ? 1 : 0 }, session)
            // That many steps of its virtual machine take less than a millisecond.
            sqlite3_progress_handler(database, 10_000, { SQLiteSession.of($0).mustStop ? 1 : 0 }, session)
        }

        private static func of(_ context: UnsafeMutableRawPointer?) -> SQLiteSession {
            Unmanaged.fromOpaque(context.unsafelyUnwrapped).takeUnretainedValue()
        }

        /// Waits a moment for another process; false once that has taken too long.
        private func waits(attempt: Int32) -> Bool {
            let now = ContinuousClock.now
            if attempt == 0 { endOfWait = now + busyTimeout }
            guard now < endOfWait, !mustStop else { return false }
            // The pause grows with the wait, or hundreds of waiting processes would take the processors from the writer.
            let waited: Int64 = (busyTimeout - (endOfWait - now)).milliseconds
            usleep(max(200 << UInt32(min(attempt, 4)), UInt32(min(waited * 100, 50_000))))
            return true
        }
    }

    // MARK: Opening

    extension SQLiteSession {
        private static func open(_ path: String, _ clock: SQLiteClock?) throws(StorageError) -> OpaquePointer {
            var database: OpaquePointer?
            let flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX
            let code = sqlite3_open_v2(path, &database, flags, clock?.name.baseAddress)
            if code == SQLITE_OK, let database { return database }
            // Also what could not be opened has to be closed.
            defer { sqlite3_close(database) }
            let reason = sqlite3_system_errno(database)
            let message = reason == 0 ? String(cString: sqlite3_errstr(code)) : String(cString: strerror(reason))
            throw StorageError(.unreachable, "the database \(path) cannot be opened: \(message)")
        }

        /// Puts a log in front of the file (WAL), so that readers do not wait for a writer.
        private func putLogInFront(of path: String) throws(StorageError) {
            let end = ContinuousClock.now + busyTimeout
            while true {
                do throws(StorageError) {
                    let mode = try prepared("PRAGMA journal_mode = WAL").run(with: []).first?.values
                    guard mode == [.text("wal")] else {
                        throw StorageError(.refused, "WAL mode cannot be enabled")
                    }
                    return
                } catch {
                    // SQLite does not wait for another process that makes the file at the same moment.
                    guard error.code == .conflict, ContinuousClock.now < end else {
                        throw StorageError(
                            error.code,
                            cause: error.cause,
                            "the database \(path) cannot be used: \(error.message)"
                        )
                    }
                    usleep(.random(in: 500..<2_000))
                }
            }
        }
    }

#endif
