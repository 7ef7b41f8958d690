// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import Logging
    import DequeModule
    import Dispatch
    import Synchronization
    import RedlockSupport

    /// A pool of connections, each used by one caller at a time; callers wait in order when none is free.
    final class PostgreSQLConnectionPool: Sendable {
        private let connectionString: String
        let configuration: PostgreSQLDatabase.Configuration
        private let state = Mutex(State())
        private let outage: OutageLog

        private struct State {
            var idle: IdleConnections = IdleConnections()
            var nextSweep: ContinuousClock.Instant?
            /// The number of connections that are open, being opened, or reserved for a waiter.
            var openCount = 0
            var waiters: Deque<Waiter> = []
            var lastWaiterNumber: UInt64 = 0
            /// When a waiter last got a connection; a queue that moves is busy rather than stuck.
            var lastProgress: ContinuousClock.Instant = .now
            var hasStallTimer: Bool = false
            var isClosed = false
            /// The number of commits with an unknown outcome, and the number of those since replicated or lost for
            /// certain.
            var unknownCommits: (all: Int, settled: Int) = (0, 0)

            /// Since when the first waiter has seen no progress.
            var stalledSince: ContinuousClock.Instant? { waiters.first.map { max($0.arrival, lastProgress) } }

            mutating func serveFirstWaiter(withConnection: Bool) -> Waiter {
                if withConnection { lastProgress = .now }
                return waiters.removeFirst()
            }
        }

        /// A caller that is waiting for a connection.
        ///
        /// It is resumed with a connection, or with nil, which permits it to open one.
        private struct Waiter {
            let number: UInt64
            let arrival: ContinuousClock.Instant = .now
            let continuation: CheckedContinuation<PostgreSQLConnection?, any Error>
        }

        private enum Reservation {
            case use(PostgreSQLConnection)
            case open
            case wait
        }

        init(_ connectionString: String, configuration: PostgreSQLDatabase.Configuration, logger: Logger? = nil) throws
        {
            outage = OutageLog(of: "the connection to PostgreSQL", logger ?? .silent)
            guard configuration.maximumConnections > 0 else {
                throw StorageError(.invalidArgument, "maximumConnections must be at least 1")
            }
            let parsed: PostgreSQLConnectionString = PostgreSQLConnectionString(connectionString)
            try PostgreSQLChannel.validate(parsed.text)
            var configuration: PostgreSQLDatabase.Configuration = configuration
            configuration.schema = parsed.schema ?? configuration.schema
            if let schema = configuration.schema,
                schema.wholeMatch(of: #/[A-Za-z0-9_-]{1,63}/#.matchingSemantics(.unicodeScalar)) == nil
            {
                throw StorageError(.invalidConnectionString, "a schema name has 1 to 63 ASCII letters, digits, _ or -")
            }
            self.connectionString = parsed.text
            self.configuration = configuration
        }

        /// Returns a connection for the caller's exclusive use, until it calls `giveBack`.
        func take() async throws -> PostgreSQLConnection {
            // The backoff is long because the server forks a process even for a connection that it rejects.
            let connection: PostgreSQLConnection = try await Retry(
                .system,
                until: .now + configuration.waitTimeout.clampedTimeout,
                delays: .milliseconds(400) ... .seconds(4)
            ).run(
                if: { $0.cause == .tooManyConnections },
                takeOnce
            )
            try await settleUnknownCommits(on: connection)
            return connection
        }

        /// Waits for the synchronous standbys after a commit with an unknown outcome.
        ///
        /// Otherwise a caller could read that commit and treat it as successful before it is replicated.
        private func settleUnknownCommits(on connection: PostgreSQLConnection) async throws {
            let (all, settled): (Int, Int) = state.withLock { $0.unknownCommits }
            guard settled < all else { return }
            do {
                try await connection.transaction(.writing, by: nil) { _ in }
                state.withLock { $0.unknownCommits.settled = max($0.unknownCommits.settled, all) }
            } catch {
                giveBack(connection)
                guard (error as? StorageError)?.code == .outcomeUnknown else { throw error }
                try Task.checkCancellation()
                throw StorageError(.timedOut, "an earlier commit is still unconfirmed: check the synchronous standbys")
            }
        }

        private func takeOnce() async throws -> PostgreSQLConnection {
            try Task.checkCancellation()
            switch try reserveUsable() {
            case .use(let connection): return connection
            case .open: return try await open()
            case .wait:
                if let connection = try await waitForConnection() { return connection }
                return try await open()
            }
        }

        private func reserveUsable() throws(StorageError) -> Reservation {
            while true {
                let reservation = try reserve()
                // `isUsable` is checked outside the mutex, because it may make a system call.
                guard case .use(let connection) = reservation, !connection.isUsable else { return reservation }
                giveBack(connection)
            }
        }

        /// Returns a connection from `take` to the pool, or passes it to the first waiter.
        func giveBack(_ connection: PostgreSQLConnection) {
            let isUsable = connection.isUsable
            let waiter: Waiter? = state.withLock { state in
                if connection.hasUnknownCommit { state.unknownCommits.all += 1 }
                if !state.waiters.isEmpty { return state.serveFirstWaiter(withConnection: isUsable) }
                if isUsable, !state.isClosed { state.idle.append(connection) } else { state.openCount -= 1 }
                scheduleSweep(&state)
                return nil
            }
            waiter?.continuation.resume(returning: isUsable ? connection : nil)
        }

        /// Arranges for idle connections to be closed when they expire.
        private func scheduleSweep(_ state: inout State) {
            guard let expiry = state.idle.nextExpiry, state.nextSweep.map({ expiry < $0 }) ?? true else { return }
            state.nextSweep = expiry
            DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(Int((expiry - .now).milliseconds) + 1)) {
                [weak self] in
                guard let self else { return }
                // Release expired connections outside the mutex, because that can deinitialise the database, which
                // closes this pool.
                let previousIdle: IdleConnections? = self.state.withLock { state in
                    guard state.nextSweep == expiry else { return nil }
                    let previousIdle: IdleConnections = state.idle
                    state.nextSweep = nil
                    state.openCount -= state.idle.removeExpired()
                    self.scheduleSweep(&state)
                    return previousIdle
                }
                withExtendedLifetime(previousIdle) {}
            }
        }

        func close() {
            let (waiters, idle) = state.withLock { state in
                state.isClosed = true
                state.openCount -= state.idle.count
                defer {
                    state.waiters = []
                    state.idle = IdleConnections()
                }
                return (state.waiters, state.idle)
            }
            for waiter in waiters { waiter.continuation.resume(throwing: Self.closedError) }
            withExtendedLifetime(idle) {}
        }

        private static let closedError = StorageError(.unreachable, "the guard was shut down")

        private func reserve() throws(StorageError) -> Reservation {
            try state.withLock { state throws(StorageError) in
                if state.isClosed { throw Self.closedError }
                if let connection = state.idle.take() { return .use(connection) }
                guard state.openCount < configuration.maximumConnections else { return .wait }
                state.openCount += 1
                return .open
            }
        }

        private func open() async throws -> PostgreSQLConnection {
            do {
                let connection = try await PostgreSQLConnection(connectionString, configuration: configuration)
                outage.succeeded()
                return connection
            } catch {
                outage.failed(error)
                // If no other connection exists, none will be returned to the pool, so the waiters fail too.
                let refused = state.withLock { state in
                    state.openCount -= 1
                    guard state.openCount == 0 else { return Deque<Waiter>() }
                    defer { state.waiters = [] }
                    return state.waiters
                }
                for waiter in refused { waiter.continuation.resume(throwing: error) }
                serveWaiters()
                throw error
            }
        }

        private func waitForConnection() async throws -> PostgreSQLConnection? {
            let number = state.withLock { state in
                state.lastWaiterNumber += 1
                return state.lastWaiterNumber
            }
            return try await withTaskCancellationHandler {
                try await withCheckedThrowingContinuation { continuation in
                    let refusal: (any Error)? = state.withLock { state in
                        if state.isClosed { return Self.closedError }
                        if Task.isCancelled { return CancellationError() }
                        let index: Int = state.waiters.lastIndex { $0.number < number }.map { $0 + 1 } ?? 0
                        state.waiters.insert(Waiter(number: number, continuation: continuation), at: index)
                        scheduleStallTimer(&state)
                        return nil
                    }
                    if let refusal { return continuation.resume(throwing: refusal) }
                    // A connection may have become free before this waiter was queued.
                    serveWaiters()
                }
            } onCancel: {
                failWaiter(number, CancellationError())
            }
        }

        private func scheduleStallTimer(_ state: inout State) {
            guard !state.hasStallTimer, let since = state.stalledSince else { return }
            state.hasStallTimer = true
            let delay: Duration = max(since + configuration.waitTimeout.clampedTimeout - .now, .zero)
            DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(Int(delay.milliseconds) + 1)) {
                [weak self] in self?.failStalledWaiters()
            }
        }

        private func failStalledWaiters() {
            let limit: Duration = configuration.waitTimeout.clampedTimeout
            let stalled: [Waiter] = state.withLock { state in
                var stalled: [Waiter] = []
                while let since = state.stalledSince, since + limit <= .now {
                    stalled.append(state.waiters.removeFirst())
                }
                state.hasStallTimer = false
                scheduleStallTimer(&state)
                return stalled
            }
            let message: String =
                "no connection became free within \(limit.milliseconds) ms; does a write wait for another inside it?"
            for waiter in stalled { waiter.continuation.resume(throwing: StorageError(.timedOut, message)) }
        }

        private func failWaiter(_ number: UInt64, _ error: any Error) {
            let waiter = state.withLock { state -> Waiter? in
                guard let index = state.waiters.firstIndex(where: { $0.number >= number }),
                    state.waiters[index].number == number
                else { return nil }
                return state.waiters.remove(at: index)
            }
            waiter?.continuation.resume(throwing: error)
        }

        /// Resumes waiters with idle connections, or with permission to open new ones.
        private func serveWaiters() {
            while true {
                let served: (Waiter, PostgreSQLConnection?)? = state.withLock { state in
                    guard !state.waiters.isEmpty else { return nil }
                    if let connection = state.idle.take() {
                        return (state.serveFirstWaiter(withConnection: true), connection)
                    }
                    guard state.openCount < configuration.maximumConnections else { return nil }
                    state.openCount += 1
                    return (state.serveFirstWaiter(withConnection: false), nil)
                }
                guard let (waiter, connection) = served else { return }
                waiter.continuation.resume(returning: connection)
            }
        }
    }

#endif
