// SPDX-License-Identifier: Apache-2.0

#if SQLite

    public import FencedStorage
    public import MicroservicesCoordination
    import Redlock
    import RedlockTesting
    import Synchronization

    /// A fault that affects a call to a participant; the raw value describes it in failure reports.
    enum CallFault: String, CaseIterable {
        case refused = "the participant refuses"
        case answerLost = "the answer is lost"
        case doubled = "the call arrives twice"
        case delayed = "the call is delayed until the saga is over"
        case deathBeforeCall = "the coordinator dies before the call"
        case deathAfterCall = "the coordinator dies after the call"
        case deathUntilDeadline = "the coordinator dies after the call, and the deadline passes"
        case deathWithDelayedCall =
            "the call is delayed until the saga is over, the coordinator dies, and the deadline passes"
        case standstill = "the coordinator stands still, and makes the call after its successor has begun"
        case cancelled = "the saga is cancelled during the call"
        case deathAfterCancellation = "the saga is cancelled during the call, and the coordinator dies after it"
        case signalled = "the events arrive during the call"
    }

    /// A fault that affects a waiting saga; the raw value describes it in failure reports.
    enum WaitFault: String, CaseIterable {
        case death = "the coordinator dies"
        case cancelled = "the saga is cancelled"
        case eventLost = "the event never arrives"
        case outage = "the event arrives in time, and no coordinator runs until a day after the end of the wait"
        case deploy = "the saga is migrated to a new version"
    }

    /// A fault at one point of a run.
    enum PlannedFault: Hashable {
        case call(number: Int, CallFault)
        case wait(step: String, WaitFault)
        case transaction(database: String, CrashPointStore.CrashPoint)
    }

    /// The databases and the clock of one run of ``SagaCrashTester``.
    public final class SagaTestSite: Sendable {
        private struct State {
            var eventLog: [String] = []
            var laterFaults: [PlannedFault] = []
            var barriers: [SagaBarrier] = []
            var isFaultPhaseOver = false
        }

        private let faults: [PlannedFault]
        private let state = Mutex(State())
        let clock = SkippingClock()

        init(_ faults: [PlannedFault]) { self.faults = faults }

        /// Creates a participant's barrier in a new in-memory SQLite database with fault injection.
        ///
        /// - Parameters:
        ///   - name: A name that is unique among the participants.
        ///   - prepare: Creates the tables and initial data, without faults. Its errors are rethrown.
        public func barrier(
            _ name: String,
            prepare: @escaping @Sendable (any SQLTransaction) throws -> Void = { _ in }
        ) async throws -> SagaBarrier {
            let database = try await self.database(name) { database in
                _ = try await SagaBarrier(database)
                try await database.write { transaction in
                    try SagaEffect.createTable(in: transaction)
                    try prepare(transaction)
                }
            }
            var barrier = try await SagaBarrier(database, name: name)
            // The time limits of external steps take real time.
            barrier.runtime = clock.runtime { [clock] time in
                try await Task.sleep(for: time)
                clock.skip(time)
            }
            barrier.onEffect = SagaEffect.record
            state.withLock { [barrier] in $0.barriers.append(barrier) }
            return barrier
        }

        func makeLog() async throws -> SagaLog {
            let database = try await self.database("the log") { _ = try await SagaLog($0) }
            return try await SagaLog(database, runtime: clock.runtime { [clock] in clock.skip($0) })
        }

        /// Creates an in-memory database with fault injection and the run's clock, for a module such as an inventory.
        ///
        /// - Parameters:
        ///   - name: A name that is unique among the participants.
        ///   - prepare: Creates the tables and initial data, without faults. Its errors are rethrown.
        public func database(
            _ name: String,
            prepare: (any SQLDatabase) async throws -> Void
        ) async throws -> some SQLDatabase {
            let database = try await SQLiteDatabase.inMemory { [clock] in clock.time.milliseconds }
            try await prepare(database)
            let points = faults.compactMap { if case .transaction(name, let point) = $0 { point } else { nil } }
            return CrashPointStore(database, failingAt: points) { [weak self] number in
                let fault = self?.reachFaultPoint(CrashPointStore.Fault.allCases) {
                    .transaction(database: name, .init(transaction: number, fault: $0))
                }
                if let fault { self?.recordEvent("FAULT in a transaction of \(name): \(fault.faultDescription)") }
            }
        }

        var barriers: [SagaBarrier] { state.withLock { $0.barriers } }
        var eventLog: [String] { state.withLock { $0.eventLog } }
        /// The faults that could be injected after the last fault of this run.
        var laterFaults: [PlannedFault] { state.withLock { $0.laterFaults } }

        func recordEvent(_ event: String) { state.withLock { $0.eventLog.append(event) } }

        /// Records a point at which the given kinds of fault can be injected.
        ///
        /// - Returns: The kind that this run injects here, if any.
        func reachFaultPoint<Kind>(_ kinds: [Kind], as fault: (Kind) -> PlannedFault) -> Kind? {
            let injected = kinds.first { faults.contains(fault($0)) }
            let possible = kinds.map(fault)
            state.withLock { state in
                if injected != nil {
                    state.laterFaults = []
                } else if !state.isFaultPhaseOver {
                    state.laterFaults += possible
                }
            }
            return injected
        }

        /// Stops recording fault points, because the final check runs without faults.
        func endFaults() { state.withLock { $0.isFaultPhaseOver = true } }
    }

    /// A clock that advances only when `skip` is called.
    final class SkippingClock: Sendable {
        private let origin = (instant: ContinuousClock.now, wallTime: Runtime.system.wallTime())
        private let skipped = Mutex(Duration.zero)

        private var elapsed: Duration { skipped.withLock { $0 } }
        var time: UnixTime { UnixTime(milliseconds: (origin.wallTime + elapsed).milliseconds) }

        func skip(_ time: Duration) { skipped.withLock { $0 += time } }

        /// Returns a runtime that uses this clock and a fixed random seed.
        func runtime(sleep: @escaping @Sendable (Duration) async throws -> Void) -> Runtime {
            let random = Mutex(SeededRandom(seed: 1))
            return Runtime(
                now: { self.origin.instant + self.elapsed },
                wallTime: { self.origin.wallTime + self.elapsed },
                randomBits: { random.withLock { $0.next() } },
                executor: nil,
                sleep: sleep
            )
        }
    }

    extension CrashPointStore.Fault {
        fileprivate var faultDescription: String {
            switch self {
            case .beforeBody: "the database is not reached"
            case .beforeCommit: "the connection ends before the commit"
            case .afterCommit: "it is committed, and the answer is lost"
            case .lateCommit: "the answer is lost, and it is committed later"
            }
        }
    }

#endif
