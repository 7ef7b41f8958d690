// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import CLibpq
    import Dispatch
    import RedlockSupport

    /// The transactions and prepared statements of one server session.
    ///
    /// `@unchecked Sendable`: its owner calls it from one thread at a time, except for `cancelInBackground`.
    final class PostgreSQLSession: SQLRunner, @unchecked Sendable {
        private let channel: PostgreSQLChannel
        private let configuration: PostgreSQLDatabase.Configuration
        /// The statements that the server has prepared for this session.
        private var prepared = PreparedStatements()
        /// Whether the server still has prepared statements that were dropped from the local cache.
        private var hasStaleStatements = false
        private var isConfiguredForImplicitTransactions = false
        /// Whether a pooler may assign each transaction a different server session, so that session state cannot be
        /// used.
        private(set) var isPooled: Bool = false
        /// Whether three quarters of the server's connections were in use when this one was opened.
        private(set) var isServerCrowded: Bool = false
        private var mayEmitLogicalMessages: Bool = false
        private var access: SQLAccess = .writing
        /// The commit deadline of the current transaction.
        private var deadline: TransactionDeadline?
        /// The statements that begin the transaction, until they are sent with its first request.
        private var pendingBeginStatements: [String] = []
        /// Whether a statement of the open transaction has changed a row.
        private var hasChangedRows: Bool = false
        /// Whether the outcome of a commit is unknown, in which case `isBroken` is also set.
        let hasUnknownCommit: AtomicFlag = AtomicFlag()

        init(
            _ connectionString: String,
            configuration: PostgreSQLDatabase.Configuration
        ) throws(StorageError) {
            self.configuration = configuration
            channel = try PostgreSQLChannel(connectionString, configuration: configuration)
            try configure()
        }

        private func configure() throws(StorageError) {
            let facts: [String?] =
                try execute(
                    """
                    SELECT pg_backend_pid(), count(*) * 4 > CAST(current_setting('max_connections') AS int) * 3,
                        (SELECT bool_and(has_function_privilege(oid, 'EXECUTE')) FROM pg_proc WHERE proname = 'pg_logical_emit_message')
                    FROM pg_stat_get_backend_idset()
                    """
                ).texts.first ?? []
            // A pooler is detected by its process ID: it reports one of its own in order to route cancel requests.
            isPooled = !configuration.keepsPreparedStatements || facts.first != "\(PQbackendPID(channel.connection))"
            mayEmitLogicalMessages = facts.last == "t"
            guard !isPooled else { return }
            isServerCrowded = facts.dropFirst().first == "t"
            // Keepalives end the transaction of a host that dies in the middle of a request.
            try execute("SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 2" + settings(isLocal: false))
        }

        /// Returns the statements that configure a session, or each transaction behind a pooler.
        private func settings(isLocal: Bool) -> String {
            let scope: String = isLocal ? "LOCAL" : "SESSION"
            // No other timeout applies while the server cannot send to a stopped process, and its rows would stay locked.
            return "; SET \(scope) tcp_user_timeout = \(idleTransactionTimeout)"
                // Only a warning reports an unconfirmed commit.
                + "; SET \(scope) client_min_messages = warning"
                + searchPath(isLocal: isLocal)
        }

        /// Returns the statement that puts the configured schema, whose name is already validated, first on the search
        /// path.
        private func searchPath(isLocal: Bool) -> String {
            guard let schema = configuration.schema else { return "" }
            return
                "; SELECT set_config('search_path', concat_ws(',', '\"\(schema)\"', nullif(current_setting('search_path'), '')), \(isLocal))"
        }

        /// Runs statements without parameters in one round trip.
        @discardableResult
        private func execute(_ statements: String) throws(StorageError) -> PostgreSQLResponse {
            try channel.send { PQsendQuery($0, statements) }
            return try response()
        }

        var isAlive: Bool { channel.isAlive }

        func cancelInBackground() { channel.abandon() }

        /// Subscribes to changes, and returns their reader, which ends when the connection fails.
        func listen(on queue: DispatchQueue, _ receive: @escaping @Sendable (String) -> Void) throws(StorageError)
            -> PostgreSQLChannel.NotificationReader
        {
            channel.onNotification = receive
            _ = try runInImplicitTransaction([("LISTEN \(SQLDialect.changeChannel)", [])])
            return try channel.readNotifications(on: queue)
        }

        // MARK: Transactions

        /// Begins a transaction with the configured timeouts, overriding any earlier session settings.
        ///
        /// - Parameter deadline: The commit deadline, at which running statements are cancelled, or nil for the
        ///   timeouts alone.
        func begin(_ access: SQLAccess = .writing, by deadline: TransactionDeadline? = nil) throws(StorageError) {
            try deallocateStaleStatements()
            self.deadline = deadline
            self.access = access
            hasChangedRows = false
            // An explicit READ WRITE would override default_transaction_read_only.
            pendingBeginStatements = [
                "BEGIN ISOLATION LEVEL READ COMMITTED \(access == .reading ? "READ ONLY" : "")",
                "SET LOCAL statement_timeout = \(statementTimeout)",
                "SET LOCAL idle_in_transaction_session_timeout = \(idleTransactionTimeout)",
            ]
            if isPooled { try sendPendingBegin() }
        }

        /// Begins the transaction on the server in a round trip of its own, unless it has begun.
        private func sendPendingBegin() throws(StorageError) {
            guard !pendingBeginStatements.isEmpty else { return }
            try execute(
                exchange(&pendingBeginStatements, with: []).joined(separator: "; ")
                    + (isPooled ? settings(isLocal: true) : "")
            )
        }

        /// Runs a statement of a transaction's body as a prepared statement.
        func response(to statement: String, _ values: [SQLValue]) throws(StorageError) -> SQLResponse {
            try responses(to: [(statement, values)])[0]
        }

        func responses(to statements: [SQL.Rendered]) throws(StorageError) -> [SQLResponse] {
            var answers: [PostgreSQLResponse] = []
            for pipeline in PostgreSQLRequest.pipelines(of: statements, arePrepared: !isPooled) {
                answers += try runInTransaction(pipeline, isPrepared: true)
            }
            return answers.map { SQLResponse(rows: $0.rows, affectedRowCount: $0.affectedRowCount) }
        }

        /// Runs statements that must not end the transaction.
        func runInTransaction(_ statements: [SQL.Rendered], isPrepared: Bool = false) throws(StorageError)
            -> [PostgreSQLResponse]
        {
            // Some errors end the transaction, after which writes would bypass the fencing check.
            guard !pendingBeginStatements.isEmpty || PQtransactionStatus(channel.connection) != PQTRANS_IDLE else {
                throw StorageError(.refused, "an earlier statement aborted the transaction")
            }
            try requireTime(before: deadline)
            let answers: [PostgreSQLResponse] = try run(statements, isPrepared: isPrepared)
            for (statement, answer) in zip(statements, answers) {
                let tag = answer.tag
                if answer.affectedRowCount > 0, !tag.hasPrefix("SELECT") { hasChangedRows = true }
                // `ROLLBACK TO SAVEPOINT` has the same command tag as a full rollback.
                let isEnd =
                    ["COMMIT", "BEGIN", "START TRANSACTION", "PREPARE TRANSACTION"].contains(tag)
                    || tag == "ROLLBACK" && (!isInTransaction || statement.text.lowercased().contains("chain"))
                guard !isEnd else {
                    channel.discard()
                    throw StorageError(
                        .outcomeUnknown,
                        "a statement ended the transaction (\(tag)): earlier statements may be committed"
                    )
                }
            }
            return answers
        }

        /// Commits the transaction, and throws `outcomeUnknown` for a failure after which it may have committed.
        func commit() throws(StorageError) {
            // Clearing the deadline breaks a cycle: it retains the grant, which can retain the database.
            defer { deadline = nil }
            try sendPendingBegin()
            guard !channel.isBroken else {
                throw StorageError(
                    .outcomeUnknown,
                    "the connection ended inside the transaction, or a statement ended it"
                )
            }
            guard isInTransaction else {
                throw StorageError(
                    .refused,
                    "a statement failed, so the transaction was rolled back"
                )
            }
            do throws(StorageError) {
                let isPlain: Bool = access == .reading || hasChangedRows || !mayEmitLogicalMessages
                let tag = try (isPlain ? run("COMMIT", []) : execute(Self.commitAwaitingStandbys)).tag
                if tag != "COMMIT" { throw StorageError(.refused, "the server rolled back the transaction") }
            } catch {
                throw outcome(ofCommitThatFailed: error)
            }
        }

        /// The statements that commit a write transaction that may have changed nothing, such as an idempotent retry.
        ///
        /// A commit whose wait for a standby was cancelled is visible, but a failover can still lose it. Only a
        /// transaction with a WAL record waits for the standbys, so this emits one, which ensures that everything it
        /// has read is replicated.
        private static let commitAwaitingStandbys: String = """
            SELECT pg_logical_emit_message(true, 'redlock', '') WHERE current_setting('synchronous_standby_names') <> ''
                AND CASE WHEN NOT pg_is_in_recovery() THEN txid_current_if_assigned() IS NULL END;
            COMMIT
            """

        /// Returns the error for a failed commit: the original if it implies a rollback, and otherwise
        /// `outcomeUnknown`.
        private func outcome(ofCommitThatFailed error: StorageError) -> StorageError {
            let isCertain: Bool =
                [.refused, .conflict].contains(error.code)
                || ["25006", "25P03", "55P03", "57014"].contains(error.sqlState)
            if isCertain { return error }
            hasUnknownCommit.set()
            guard error.code != .outcomeUnknown else { return channel.markBroken(error) }
            let message: String = "no response to the commit, which may have succeeded: \(error.message)"
            return channel.markBroken(StorageError(.outcomeUnknown, sqlState: error.sqlState, message))
        }

        /// Rolls the transaction back; if that fails, marks the session as broken, so that closing it rolls back.
        func rollBack() {
            deadline = nil
            guard exchange(&pendingBeginStatements, with: []).isEmpty else { return }
            do { _ = try run("ROLLBACK", []) } catch { channel.discard() }
        }

        // MARK: Implicit transactions

        /// Runs statements as one implicit transaction.
        func runInImplicitTransaction(_ statements: [SQL.Rendered], _ access: SQLAccess = .writing)
            throws(StorageError) -> [[SQLRow]]
        {
            self.access = access
            deadline = nil
            try deallocateStaleStatements()
            try configureForImplicitTransactions()
            let answers: [PostgreSQLResponse]
            do throws(StorageError) {
                answers = try run(statements, isPrepared: true)
            } catch {
                throw access == .reading ? error : outcome(ofCommitThatFailed: error)
            }
            guard PQtransactionStatus(channel.connection) == PQTRANS_IDLE else {
                throw channel.markBroken(StorageError(.refused, "a standalone statement cannot begin a transaction"))
            }
            return answers.map(\.rows)
        }

        /// Gives implicit transactions the isolation level and statement timeout that ``begin(_:by:)`` sets.
        private func configureForImplicitTransactions() throws(StorageError) {
            guard !isConfiguredForImplicitTransactions else { return }
            try execute(
                "SET default_transaction_isolation = 'read committed'; SET statement_timeout = \(statementTimeout)"
            )
            isConfiguredForImplicitTransactions = true
        }

        /// The statement timeout, in milliseconds.
        private var statementTimeout: Int64 { max(1, configuration.statementTimeout.clampedTimeout.milliseconds) }

        /// The idle-in-transaction timeout, in milliseconds.
        private var idleTransactionTimeout: Int64 {
            max(1, configuration.idleTransactionTimeout.clampedTimeout.milliseconds)
        }

        /// Whether a transaction is open in which nothing has failed.
        private var isInTransaction: Bool { PQtransactionStatus(channel.connection) == PQTRANS_INTRANS }

        // MARK: Statements

        /// Runs one statement and waits for its result.
        ///
        /// - Parameter isPrepared: Whether to cache it as a prepared statement on the server.
        func run(
            _ statement: String,
            _ parameters: [SQLValue],
            isPrepared: Bool = false
        ) throws(StorageError) -> PostgreSQLResponse {
            try run([(statement, parameters)], isPrepared: isPrepared)[0]
        }

        /// Runs statements, in a pipeline if there are several; outside a transaction, they commit together.
        func run(_ statements: [SQL.Rendered], isPrepared: Bool) throws(StorageError)
            -> [PostgreSQLResponse]
        {
            var requests: [PostgreSQLRequest] = try statements.map { statement throws(StorageError) in
                var request: PostgreSQLRequest = try PostgreSQLRequest(statement.text, statement.values)
                if isPrepared, !isPooled {
                    request.preparedName = try prepare(statement.text, request.types)
                } else if !request.fitsOneWrite {
                    // Preparing separately puts the parameters in a request's first message, which the idle timeout
                    // covers.
                    try prepare(statement.text, request.types, as: "")
                    request.preparedName = ""
                }
                return request
            }
            if !pendingBeginStatements.isEmpty {
                let all: [PostgreSQLRequest] =
                    try pendingBeginStatements.map { text throws(StorageError) in try PostgreSQLRequest(text, []) }
                    + requests
                if PostgreSQLRequest.fitOnePipeline(all) {
                    requests = all
                    pendingBeginStatements = []
                } else {
                    try sendPendingBegin()
                }
            }
            let isPipeline: Bool = requests.count > 1
            if isPipeline { try channel.send { PQenterPipelineMode($0) } }
            defer { if isPipeline, PQexitPipelineMode(channel.connection) != 1 { channel.discard() } }
            for request in requests { try channel.send(request.send) }
            if isPipeline { try channel.send { PQpipelineSync($0) } }
            do throws(StorageError) {
                return try readAnswers(untilSync: isPipeline).suffix(statements.count)
            } catch {
                // A schema change has invalidated a cached plan, or the server does not have the prepared statement.
                if isPrepared, !isPooled, ["0A000", "26000"].contains(error.sqlState) {
                    prepared = PreparedStatements(after: prepared)
                    hasStaleStatements = true
                    throw StorageError(.conflict, sqlState: error.sqlState, error.message)
                }
                throw error
            }
        }

        /// Deallocates the server's prepared statements if the local cache was reset.
        private func deallocateStaleStatements() throws(StorageError) {
            guard hasStaleStatements else { return }
            _ = try run("DEALLOCATE ALL", [])
            hasStaleStatements = false
        }

        /// Prepares a statement unless it is cached, and returns its name on the server.
        private func prepare(_ statement: String, _ types: [Oid]) throws(StorageError) -> String {
            if let name = prepared.name(of: statement, types) { return name }
            if let oldest = prepared.removeOldest() {
                try channel.send { PQsendQueryParams($0, "DEALLOCATE \(oldest)", 0, nil, nil, nil, nil, 0) }
                _ = try response()
            }
            let name = prepared.nextName()
            try prepare(statement, types, as: name)
            prepared.insert(name, for: statement, types)
            return name
        }

        /// Prepares a statement under a name; the empty name selects the unnamed statement, which works behind a
        /// pooler.
        private func prepare(_ statement: String, _ types: [Oid], as name: String) throws(StorageError) {
            // Preparing locks the tables, so the timeouts of the transaction must apply.
            try sendPendingBegin()
            try channel.send { PQsendPrepare($0, name, statement, Int32(types.count), types) }
            _ = try response()
        }

        /// Reads all pending results, and returns the last one or throws the first error.
        private func response() throws(StorageError) -> PostgreSQLResponse {
            let all: [PostgreSQLResponse] = try readAnswers(untilSync: false)
            return all[all.count - 1]
        }

        private func readAnswers(untilSync: Bool) throws(StorageError) -> [PostgreSQLResponse] {
            try channel.answers(untilSync: untilSync, access: access, commitDeadline: deadline)
        }
    }

#endif
