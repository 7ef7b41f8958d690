// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import CLibpq
    import RedlockSupport
    import PlatformLibc

    /// A session of libpq, which waits for the server no longer than it may.
    ///
    /// `@unchecked Sendable`: its owner calls it from one thread at a time, but for `cancel`, which uses a handle that may be
    /// used from any thread.
    final class PostgreSQLSession: SQLRunner, @unchecked Sendable {
        let connection: OpaquePointer
        private let cancelHandle: OpaquePointer?
        private let configuration: PostgreSQLDatabase.Configuration
        /// The statements that the server has prepared for this session.
        private var prepared = PreparedStatements()
        /// Whether the server has statements prepared that this side has forgotten.
        private var keepsForgottenStatements = false
        private var isPreparedForStatementsAlone = false
        /// Receives the topics of notifications.
        var onNotification: (@Sendable (String) -> Void)?
        /// Whether a pooler may give each transaction another server session, so that none may keep state.
        private(set) var isPooled: Bool = false
        /// Whether three quarters of the server's connections were in use when this one was opened.
        private(set) var isServerCrowded: Bool = false
        private var mayEmitMessages: Bool = false
        private var access: SQLAccess = .writing
        /// By when the transaction must be committed.
        private var deadline: TransactionDeadline?
        /// The statements that begin the transaction, until they are sent with its first request.
        private var opening: [String] = []
        /// Set when it is not known what the server is doing.
        private var isLost = false
        /// Set when the server has committed and then waited in vain for a standby to confirm it.
        private var isCommitUnconfirmed = false
        /// Whether a statement of the open transaction has changed a row.
        private var hasChangedRows: Bool = false
        /// Set, together with `isLost`, when the outcome of a commit is unknown.
        let hasUnknownCommit: AtomicFlag = AtomicFlag()

        init(
            _ connectionString: String,
            configuration: PostgreSQLDatabase.Configuration
        ) throws(StorageError) {
            self.configuration = configuration
            connection = try Self.connect(connectionString, timeout: configuration.connectTimeout)
            cancelHandle = PQgetCancel(connection)
            hearOfUnconfirmedCommits()
            try configure()
        }

        /// Notes when a commit has not reached the standbys that the server waits for (`synchronous_standby_names`).
        ///
        /// A cancel request ends the wait, and the server answers as if they had confirmed the commit. Only a warning says that
        /// they have not; its text depends on the language of the server.
        private func hearOfUnconfirmedCommits() {
            let receiver: PQnoticeReceiver = { session, notice in
                let function = PQresultErrorField(notice, redlock_diagnostic_source_function)
                guard let session, let function, String(cString: function) == "SyncRepWaitForLSN" else { return }
                Unmanaged<PostgreSQLSession>.fromOpaque(session).takeUnretainedValue().isCommitUnconfirmed = true
            }
            _ = PQsetNoticeReceiver(connection, receiver, Unmanaged.passUnretained(self).toOpaque())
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
            // A pooler announces a process ID of its own, to route cancel requests.
            isPooled = !configuration.keepsPreparedStatements || facts.first != "\(PQbackendPID(connection))"
            mayEmitMessages = facts.last == "t"
            guard !isPooled else { return }
            isServerCrowded = facts.dropFirst().first == "t"
            // Keepalives end the transaction of a host that dies in the middle of a request.
            try execute("SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 2" + settings(isLocal: false))
        }

        /// The statements that configure a session, or each transaction behind a pooler.
        private func settings(isLocal: Bool) -> String {
            let scope: String = isLocal ? "LOCAL" : "SESSION"
            // No other timeout applies while the server cannot send to a stopped process, and its rows would stay locked.
            return "; SET \(scope) tcp_user_timeout = \(idleTransactionTimeout)"
                // Only a warning reports an unconfirmed commit.
                + "; SET \(scope) client_min_messages = warning"
                + searchPath(isLocal: isLocal)
        }

        /// The statement that puts the configured schema first; its name was validated.
        private func searchPath(isLocal: Bool) -> String {
            guard let schema = configuration.schema else { return "" }
            return
                "; SELECT set_config('search_path', concat_ws(',', '\"\(schema)\"', nullif(current_setting('search_path'), '')), \(isLocal))"
        }

        /// Runs statements without parameters in one round trip.
        @discardableResult
        private func execute(_ statements: String) throws(StorageError) -> PostgreSQLAnswer {
            try send { PQsendQuery($0, statements) }
            return try answer()
        }

        deinit {
            if let cancelHandle { PQfreeCancel(cancelHandle) }
            PQfinish(connection)
        }

        /// Whether the session can be used, and the server has not ended it.
        var isAlive: Bool {
            defer { takeNotifications() }
            // The first look may show the server's farewell, and only the second that nothing follows.
            return !isLost && PQconsumeInput(connection) == 1 && PQconsumeInput(connection) == 1
                && PQstatus(connection) == CONNECTION_OK
        }

        /// Asks the server to stop what it does for this session; waits for the server, not for the statement.
        func cancel() {
            guard let cancelHandle else { return }
            var reason = [CChar](repeating: 0, count: 256)
            // If it cannot be told, the end of the connection tells it.
            _ = PQcancel(cancelHandle, &reason, Int32(reason.count))
        }

        // MARK: Transactions

        /// Begins a transaction with the limits of the configuration, whatever statements before have set.
        ///
        /// - Parameter deadline: by when it must be committed: statements end then. Nil for the limits alone.
        func begin(_ access: SQLAccess = .writing, by deadline: TransactionDeadline? = nil) throws(StorageError) {
            try forgetStatements()
            self.deadline = deadline
            self.access = access
            hasChangedRows = false
            // An explicit READ WRITE would override default_transaction_read_only.
            opening = [
                "BEGIN ISOLATION LEVEL READ COMMITTED \(access == .reading ? "READ ONLY" : "")",
                "SET LOCAL statement_timeout = \(statementTimeout)",
                "SET LOCAL idle_in_transaction_session_timeout = \(idleTransactionTimeout)",
            ]
            if isPooled { try sendOpening() }
        }

        /// Begins the transaction on the server in a round trip of its own, unless it has begun.
        private func sendOpening() throws(StorageError) {
            guard !opening.isEmpty else { return }
            try execute(
                exchange(&opening, with: []).joined(separator: "; ") + (isPooled ? settings(isLocal: true) : "")
            )
        }

        /// Runs a statement of the body of a transaction, which the server keeps prepared.
        func answer(to statement: String, _ values: [SQLValue]) throws(StorageError) -> SQLAnswer {
            try answers(to: [(statement, values)])[0]
        }

        func answers(to statements: [SQL.Rendered]) throws(StorageError) -> [SQLAnswer] {
            var answers: [PostgreSQLAnswer] = []
            for pipeline in PostgreSQLRequest.pipelines(of: statements, arePrepared: !isPooled) {
                answers += try runInTransaction(pipeline, isPrepared: true)
            }
            return answers.map { SQLAnswer(rows: $0.rows, affectedRowCount: $0.affectedRowCount) }
        }

        /// Runs statements that must not end the transaction.
        func runInTransaction(_ statements: [SQL.Rendered], isPrepared: Bool = false) throws(StorageError)
            -> [PostgreSQLAnswer]
        {
            // Some errors end the transaction altogether: what followed would be written without the guard.
            guard !opening.isEmpty || PQtransactionStatus(connection) != PQTRANS_IDLE else {
                throw StorageError(.refused, "an earlier statement aborted the transaction")
            }
            try requireTime(before: deadline)
            let answers: [PostgreSQLAnswer] = try run(statements, isPrepared: isPrepared)
            for (statement, answer) in zip(statements, answers) {
                let tag = answer.tag
                if answer.affectedRowCount > 0, !tag.hasPrefix("SELECT") { hasChangedRows = true }
                // A return to a savepoint has the same tag as the end of everything.
                let isEnd =
                    ["COMMIT", "BEGIN", "START TRANSACTION", "PREPARE TRANSACTION"].contains(tag)
                    || tag == "ROLLBACK" && (!isInTransaction || statement.text.lowercased().contains("chain"))
                guard !isEnd else {
                    isLost = true
                    throw StorageError(
                        .outcomeUnknown,
                        "a statement ended the transaction (\(tag)): earlier statements may be committed"
                    )
                }
            }
            return answers
        }

        /// Commits; what fails for certain is told apart from what may have happened.
        func commit() throws(StorageError) {
            // It retains the grant, which can retain the database.
            defer { deadline = nil }
            try sendOpening()
            guard !isLost else {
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
                let isPlain: Bool = access == .reading || hasChangedRows || !mayEmitMessages
                let tag = try (isPlain ? run("COMMIT", []) : execute(Self.commitAwaitingStandbys)).tag
                if tag != "COMMIT" { throw StorageError(.refused, "the server rolled back the transaction") }
            } catch {
                throw outcome(ofCommitThatFailed: error)
            }
        }

        /// Commits a write transaction that may have written nothing, such as the repeat of an idempotent request.
        ///
        /// A commit whose wait for a standby was cancelled is visible, but a failover can still lose it. Only a transaction with a
        /// WAL record waits for the standbys, and thereby for all that it has read.
        private static let commitAwaitingStandbys: String = """
            SELECT pg_logical_emit_message(true, 'redlock', '') WHERE current_setting('synchronous_standby_names') <> ''
                AND CASE WHEN NOT pg_is_in_recovery() THEN txid_current_if_assigned() IS NULL END;
            COMMIT
            """

        /// What is known of a commit: some errors are reported before anything is committed.
        private func outcome(ofCommitThatFailed error: StorageError) -> StorageError {
            let isCertain: Bool =
                [.refused, .conflict].contains(error.code)
                || ["25006", "25P03", "55P03", "57014"].contains(error.sqlState)
            if isCertain { return error }
            hasUnknownCommit.set()
            guard error.code != .outcomeUnknown else { return lost(error) }
            let message: String = "no response to the commit, which may have succeeded: \(error.message)"
            return lost(StorageError(.outcomeUnknown, sqlState: error.sqlState, message))
        }

        /// Undoes the transaction; what cannot be undone by a statement is undone by the end of the session.
        func rollBack() {
            deadline = nil
            guard exchange(&opening, with: []).isEmpty else { return }
            do { _ = try run("ROLLBACK", []) } catch { isLost = true }
        }

        // MARK: Statements that are alone

        /// Runs statements as one implicit transaction.
        func runAlone(_ statements: [SQL.Rendered], _ access: SQLAccess = .writing)
            throws(StorageError) -> [[SQLRow]]
        {
            self.access = access
            deadline = nil
            try forgetStatements()
            try prepareForStatementsAlone()
            let answers: [PostgreSQLAnswer]
            do throws(StorageError) {
                answers = try run(statements, isPrepared: true)
            } catch {
                throw access == .reading ? error : outcome(ofCommitThatFailed: error)
            }
            guard PQtransactionStatus(connection) == PQTRANS_IDLE else {
                throw lost(StorageError(.refused, "a standalone statement cannot begin a transaction"))
            }
            return answers.map(\.rows)
        }

        /// Has the server treat a statement that is alone as ``begin(_:by:)`` has it treat those of a transaction.
        private func prepareForStatementsAlone() throws(StorageError) {
            guard !isPreparedForStatementsAlone else { return }
            try execute(
                "SET default_transaction_isolation = 'read committed'; SET statement_timeout = \(statementTimeout)"
            )
            isPreparedForStatementsAlone = true
        }

        /// How long a statement may take, in milliseconds.
        private var statementTimeout: Int64 { max(1, configuration.statementTimeout.bounded.milliseconds) }

        /// How long a transaction may do nothing, in milliseconds.
        private var idleTransactionTimeout: Int64 { max(1, configuration.idleTransactionTimeout.bounded.milliseconds) }

        /// Whether a transaction is open in which nothing has failed.
        private var isInTransaction: Bool { PQtransactionStatus(connection) == PQTRANS_INTRANS }

        // MARK: Statements

        /// Runs one statement and waits for its end.
        ///
        /// - Parameter isPrepared: whether the server is to keep it, for the next time.
        func run(
            _ statement: String,
            _ parameters: [SQLValue],
            isPrepared: Bool = false
        ) throws(StorageError) -> PostgreSQLAnswer {
            try run([(statement, parameters)], isPrepared: isPrepared)[0]
        }

        /// Several statements are pipelined; outside a transaction, they commit together.
        func run(_ statements: [SQL.Rendered], isPrepared: Bool) throws(StorageError)
            -> [PostgreSQLAnswer]
        {
            var requests: [PostgreSQLRequest] = try statements.map { statement throws(StorageError) in
                var request: PostgreSQLRequest = try PostgreSQLRequest(statement.text, statement.values)
                if isPrepared, !isPooled {
                    request.preparedName = try prepare(statement.text, request.types)
                } else if !request.fitsOneWrite {
                    // Alone in the first message of a request, the parameters are covered by the idle timeout.
                    try prepare(statement.text, request.types, as: "")
                    request.preparedName = ""
                }
                return request
            }
            if !opening.isEmpty {
                let all: [PostgreSQLRequest] =
                    try opening.map { text throws(StorageError) in try PostgreSQLRequest(text, []) } + requests
                if PostgreSQLRequest.fitOnePipeline(all) { (requests, opening) = (all, []) } else { try sendOpening() }
            }
            let isPipeline: Bool = requests.count > 1
            if isPipeline { try send { PQenterPipelineMode($0) } }
            defer { if isPipeline, PQexitPipelineMode(connection) != 1 { isLost = true } }
            for request in requests { try send(request.send) }
            if isPipeline { try send { PQpipelineSync($0) } }
            do throws(StorageError) {
                return try answers(untilSync: isPipeline).suffix(statements.count)
            } catch {
                // The tables have changed under a plan, or the server has none of that name (any more).
                if isPrepared, !isPooled, ["0A000", "26000"].contains(error.sqlState) {
                    prepared = PreparedStatements(after: prepared)
                    keepsForgottenStatements = true
                    throw StorageError(.conflict, sqlState: error.sqlState, error.message)
                }
                throw error
            }
        }

        /// Has the server forget the statements that this side has forgotten.
        private func forgetStatements() throws(StorageError) {
            guard keepsForgottenStatements else { return }
            _ = try run("DEALLOCATE ALL", [])
            keepsForgottenStatements = false
        }

        /// Has the server prepare a statement, unless it has; returns its name there.
        private func prepare(_ statement: String, _ types: [Oid]) throws(StorageError) -> String {
            if let name = prepared.name(of: statement, types) { return name }
            if let oldest = prepared.removeOldest() {
                try send { PQsendQueryParams($0, "DEALLOCATE \(oldest)", 0, nil, nil, nil, nil, 0) }
                _ = try answer()
            }
            let name = prepared.nextName()
            try prepare(statement, types, as: name)
            prepared.insert(name, for: statement, types)
            return name
        }

        /// The empty name selects the unnamed statement, which also works behind a pooler.
        private func prepare(_ statement: String, _ types: [Oid], as name: String) throws(StorageError) {
            // Preparing locks the tables, so the timeouts of the transaction must apply.
            try sendOpening()
            try send { PQsendPrepare($0, name, statement, Int32(types.count), types) }
            _ = try answer()
        }

        private func send(_ send: (OpaquePointer) -> Int32) throws(StorageError) {
            guard !isLost else { throw StorageError(.unreachable, "the connection is closed") }
            // What does not fit into the socket is sent while the answer is waited for.
            guard send(connection) == 1 else { throw lost(Self.failure(of: connection)) }
        }

        /// The last of the results, or the first error; reads all of them.
        private func answer() throws(StorageError) -> PostgreSQLAnswer {
            let all: [PostgreSQLAnswer] = try answers(untilSync: false)
            return all[all.count - 1]
        }

        private func answers(untilSync: Bool) throws(StorageError) -> [PostgreSQLAnswer] {
            // The server is the first to end what takes too long.
            let deadline = ContinuousClock.now + configuration.statementTimeout.bounded + .seconds(2)
            CancelRequests.watch(self)
            defer { CancelRequests.unwatch(self) }
            var answers: [PostgreSQLAnswer] = []
            var awaitsSync: Bool = untilSync
            var failure: StorageError?
            // In a pipeline, one nil follows each statement.
            while true {
                var next: OpaquePointer? = try nextResult(by: deadline)
                if next == nil, awaitsSync { next = try nextResult(by: deadline) }
                guard let result = next else { break }
                defer { PQclear(result) }
                switch PQresultStatus(result) {
                case PGRES_COMMAND_OK, PGRES_TUPLES_OK:
                    answers.append(PostgreSQLAnswer(result))
                case PGRES_PIPELINE_SYNC: awaitsSync = false
                case PGRES_COPY_IN, PGRES_COPY_OUT, PGRES_COPY_BOTH:
                    // It would wait for data, for ever.
                    throw lost(StorageError(.refused, "COPY cannot be used here"))
                case PGRES_EMPTY_QUERY: failure = failure ?? StorageError(.refused, "the statement is empty")
                default: failure = failure ?? Self.error(of: result)
                }
            }
            takeNotifications()
            if isCommitUnconfirmed {
                isCommitUnconfirmed = false
                failure = StorageError(.outcomeUnknown, "the server has committed, and no standby has confirmed it")
            }
            if let failure, failure.sqlState == "25006", access == .writing {
                // A new connection may reach the primary, or find the freeze lifted.
                throw lost(
                    StorageError(
                        .unreachable,
                        cause: .readOnly,
                        sqlState: failure.sqlState,
                        "the server at \(Self.place(of: connection)) is a standby or read-only: \(failure.message)"
                    )
                )
            }
            if let failure { throw PQstatus(connection) == CONNECTION_OK ? failure : lost(failure) }
            guard !answers.isEmpty, !awaitsSync, PQstatus(connection) == CONNECTION_OK else {
                throw lost(Self.failure(of: connection))
            }
            return answers
        }

        private func nextResult(by deadline: ContinuousClock.Instant) throws(StorageError) -> OpaquePointer? {
            var isCancelled = false
            while PQisBusy(connection) == 1 {
                let isFlushed = PQflush(connection) == 0
                let events = isFlushed ? Int16(POLLIN) : Int16(POLLIN) | Int16(POLLOUT)
                let end = isCancelled ? nil : self.deadline?()
                guard Self.wait(for: events, on: connection, until: min(deadline, end ?? deadline)) else {
                    if let end, end < deadline {
                        // The server ends the statement, and says so. The lease may have been renewed meanwhile.
                        isCancelled = ContinuousClock.now >= (self.deadline?() ?? end)
                        if isCancelled {
                            // The request may arrive late, and must not cancel a statement of another transaction.
                            isLost = true
                            CancelRequests.send(for: self)
                        }
                        continue
                    }
                    // A commit that waits for a standby has no server timeout, and does not notice a closed connection.
                    CancelRequests.send(for: self)
                    let place = Self.place(of: connection)
                    throw lost(StorageError(.timedOut, "the server at \(place) did not respond in time"))
                }
                guard PQconsumeInput(connection) == 1 else { throw lost(Self.failure(of: connection)) }
            }
            return PQgetResult(connection)
        }

        /// Notes that the session cannot be used any more.
        func lost(_ error: StorageError) -> StorageError {
            isLost = true
            return error
        }
    }

#endif
