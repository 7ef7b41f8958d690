// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import CLibpq
    import RedlockSupport
    import PlatformLibc
    import Synchronization

    /// A blocking libpq connection that sends requests, and reads their results within timeouts.
    ///
    /// `@unchecked Sendable`: its owner calls it from one thread at a time, except for `cancel` and `abandon`.
    final class PostgreSQLChannel: @unchecked Sendable {
        let connection: OpaquePointer
        /// Receives the topics of notifications.
        var onNotification: (@Sendable (String) -> Void)?
        /// Whether the state of the server session is unknown, so that the connection cannot be reused.
        private(set) var isBroken: Bool = false

        private let cancelHandle: OpaquePointer?
        private let statementTimeout: Duration
        /// The instant at which an abandoned request stops waiting for the server.
        private let abandonmentDeadline: Mutex<ContinuousClock.Instant?> = Mutex(nil)
        /// Whether the server has committed locally but stopped waiting for a standby's confirmation.
        private var isCommitUnconfirmed: Bool = false

        init(_ connectionString: String, configuration: PostgreSQLDatabase.Configuration) throws(StorageError) {
            statementTimeout = configuration.statementTimeout.clampedTimeout
            connection = try Self.connect(connectionString, timeout: configuration.connectTimeout)
            cancelHandle = PQgetCancel(connection)
            detectUnconfirmedCommits()
        }

        /// Installs a notice receiver that detects commits that the synchronous standbys have not confirmed.
        ///
        /// A cancel request ends the wait for the standbys, and the server then reports success with only a warning.
        /// The warning's text is localised, so it is identified by its source function.
        private func detectUnconfirmedCommits() {
            let receiver: PQnoticeReceiver = { channel, notice in
                let function = PQresultErrorField(notice, redlock_diagnostic_source_function)
                guard let channel, let function, String(cString: function) == "SyncRepWaitForLSN" else { return }
                Unmanaged<PostgreSQLChannel>.fromOpaque(channel).takeUnretainedValue().isCommitUnconfirmed = true
            }
            _ = PQsetNoticeReceiver(connection, receiver, Unmanaged.passUnretained(self).toOpaque())
        }

        deinit {
            if let cancelHandle { PQfreeCancel(cancelHandle) }
            PQfinish(connection)
        }

        /// Whether the session can be used, and the server has not ended it.
        var isAlive: Bool {
            defer { deliverNotifications() }
            // Read twice: the first read may return the server's termination message, and only the second the end of
            // file.
            return !isBroken && PQconsumeInput(connection) == 1 && PQconsumeInput(connection) == 1
                && PQstatus(connection) == CONNECTION_OK
        }

        /// Cancels the running statement, and limits the wait for a server that does not react.
        func abandon() {
            abandonmentDeadline.withLock { $0 = $0 ?? .now + .seconds(2) }
            CancelRequests.send(for: self)
        }

        /// Sends a cancel request, and blocks until the server has received it, not until the statement ends.
        func cancel() {
            guard let cancelHandle else { return }
            var reason = [CChar](repeating: 0, count: 256)
            // A failure is ignored, because closing the connection also ends the server's work.
            _ = PQcancel(cancelHandle, &reason, Int32(reason.count))
        }

        // MARK: Requests

        func send(_ send: (OpaquePointer) -> Int32) throws(StorageError) {
            guard !isBroken else { throw StorageError(.unreachable, "the connection is closed") }
            // Data that does not fit in the socket buffer is flushed while waiting for the response.
            guard send(connection) == 1 else { throw markBroken(Self.failure(of: connection)) }
        }

        /// Reads all pending results, or throws the first error among them.
        ///
        /// - Parameters:
        ///   - untilSync: whether the results are those of a pipeline.
        ///   - access: a write that finds the server read-only drops the connection.
        ///   - commitDeadline: the instant at which a running statement is cancelled.
        func answers(untilSync: Bool, access: SQLAccess, commitDeadline: TransactionDeadline?) throws(StorageError)
            -> [PostgreSQLResponse]
        {
            // The extra two seconds let the server's statement timeout fire first.
            let deadline = ContinuousClock.now + statementTimeout + .seconds(2)
            CancelRequests.watch(self)
            defer { CancelRequests.unwatch(self) }
            var answers: [PostgreSQLResponse] = []
            var awaitsSync: Bool = untilSync
            var failure: StorageError?
            // In a pipeline, one nil follows each statement.
            while true {
                var next: OpaquePointer? = try nextResult(by: deadline, commitDeadline)
                if next == nil, awaitsSync { next = try nextResult(by: deadline, commitDeadline) }
                guard let result = next else { break }
                defer { PQclear(result) }
                switch PQresultStatus(result) {
                case PGRES_COMMAND_OK, PGRES_TUPLES_OK:
                    answers.append(PostgreSQLResponse(result))
                case PGRES_PIPELINE_SYNC: awaitsSync = false
                case PGRES_COPY_IN, PGRES_COPY_OUT, PGRES_COPY_BOTH:
                    // COPY would wait for data indefinitely.
                    throw markBroken(StorageError(.refused, "COPY cannot be used here"))
                case PGRES_EMPTY_QUERY: failure = failure ?? StorageError(.refused, "the statement is empty")
                default: failure = failure ?? Self.error(of: result)
                }
            }
            deliverNotifications()
            if isCommitUnconfirmed {
                isCommitUnconfirmed = false
                failure = StorageError(.outcomeUnknown, "the server has committed, and no standby has confirmed it")
            }
            if let failure, failure.sqlState == "25006", access == .writing {
                // Drop the connection: a new one may reach the primary, or find that read-only mode was turned off.
                throw markBroken(
                    StorageError(
                        .unreachable,
                        cause: .readOnly,
                        sqlState: failure.sqlState,
                        "the server at \(Self.hostAndPort(of: connection)) is a standby or read-only: \(failure.message)"
                    )
                )
            }
            if let failure { throw PQstatus(connection) == CONNECTION_OK ? failure : markBroken(failure) }
            guard !answers.isEmpty, !awaitsSync, PQstatus(connection) == CONNECTION_OK else {
                throw markBroken(Self.failure(of: connection))
            }
            return answers
        }

        private func nextResult(by deadline: ContinuousClock.Instant, _ commitDeadline: TransactionDeadline?)
            throws(StorageError) -> OpaquePointer?
        {
            var isCancelled = false
            while PQisBusy(connection) == 1 {
                let isFlushed = PQflush(connection) == 0
                let events = isFlushed ? Int16(POLLIN) : Int16(POLLIN) | Int16(POLLOUT)
                let end = isCancelled ? nil : commitDeadline?()
                let deadline: ContinuousClock.Instant = min(deadline, abandonmentDeadline.withLock { $0 } ?? deadline)
                let limit: ContinuousClock.Instant = min(deadline, end ?? deadline)
                // Another thread may abandon the request, so the wait wakes up every second.
                let wakeUp: ContinuousClock.Instant = min(limit, .now + .seconds(1))
                guard Self.wait(for: events, on: connection, until: wakeUp) else {
                    if wakeUp < limit { continue }
                    if let end, end < deadline {
                        // Cancel the statement and await its error, unless a renewal has extended the deadline.
                        isCancelled = ContinuousClock.now >= (commitDeadline?() ?? end)
                        if isCancelled {
                            // The connection is not reused, because a late cancel request could hit another
                            // transaction.
                            isBroken = true
                            CancelRequests.send(for: self)
                        }
                        continue
                    }
                    // A commit that waits for a standby has no server timeout, and does not notice a closed connection.
                    CancelRequests.send(for: self)
                    let place = Self.hostAndPort(of: connection)
                    throw markBroken(StorageError(.timedOut, "the server at \(place) did not respond in time"))
                }
                guard PQconsumeInput(connection) == 1 else { throw markBroken(Self.failure(of: connection)) }
            }
            return PQgetResult(connection)
        }

        /// Marks the connection as unusable, and returns the error.
        func markBroken(_ error: StorageError) -> StorageError {
            isBroken = true
            return error
        }

        func discard() { isBroken = true }
    }

#endif
