// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import Dispatch
    import RedlockSupport

    /// Where the transactions of a database run: on connections of this module, or on those of GRDB.
    protocol SQLiteConnections: Sendable {
        /// Runs the body in one transaction, on a thread that may wait; the transaction stays if the body returns.
        ///
        /// - Throws: ``StorageError``; what the body throws; `CancellationError`.
        func transaction<Value: Sendable>(
            _ access: SQLAccess,
            _ body: @escaping @Sendable (any SQLRunner) throws -> Value
        ) async throws -> Value
    }

    /// One connection to a database, used by one transaction at a time; others wait for it in order.
    ///
    /// What waits for the disk or for other processes does so on a thread of its own, so that no thread of Swift
    /// concurrency ever waits.
    final class SQLiteConnection: Sendable {
        private let queue = DispatchQueue(label: "redlock.sqlite")
        private let session: SQLiteSession

        /// Opens a database.
        ///
        /// - Parameters:
        ///   - path: where its file is, which is made if it is not there; nil for a new database in memory.
        ///   - busyTimeout: how long to wait for another process that writes.
        ///   - keepsJournalMode: whether a file without a log in front of it stays so.
        init(path: String?, busyTimeout: Duration, keepsJournalMode: Bool = false) async throws(StorageError) {
            session = try await onThread(of: queue) { () throws(StorageError) in
                try SQLiteSession(path: path, busyTimeout: busyTimeout, keepsJournalMode: keepsJournalMode)
            }
            OpenSQLiteFiles.add(session, on: queue)
        }

        deinit { OpenSQLiteFiles.close(session) }

        /// Runs the body in one transaction; see ``SQLiteConnections``.
        func transaction<Value: Sendable>(
            _ access: SQLAccess,
            _ body: @escaping @Sendable (any SQLRunner) throws -> Value
        ) async throws -> Value {
            let isCancelled = AtomicFlag()
            return try await withTaskCancellationHandler {
                try await onThread(of: queue) { [session] in
                    try session.transaction(access, unless: isCancelled, body)
                }
            } onCancel: {
                isCancelled.set()
            }
        }
    }

    /// The connections of this process to one database.
    struct SQLiteConnectionPair: SQLiteConnections {
        let writer: SQLiteConnection
        /// Another one, so that reads do not wait for the disk and for other processes, as writes do; in memory it is
        /// the same.
        let reader: SQLiteConnection

        func transaction<Value: Sendable>(
            _ access: SQLAccess,
            _ body: @escaping @Sendable (any SQLRunner) throws -> Value
        ) async throws -> Value {
            try await (access == .reading ? reader : writer).transaction(access, body)
        }
    }

#endif
