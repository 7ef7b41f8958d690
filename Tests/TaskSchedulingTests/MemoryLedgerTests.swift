// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockTesting
import TestSupport
import Testing

@testable import TaskScheduling

/// The ledger in memory, and with it the suite for all ledgers: it finds every mistake that a ledger is likely to have.
@Suite(.timeLimit(.minutes(2)))
struct MemoryLedgerTests {
    @Test
    func promisesAreKept() async throws {
        let ledger = MemoryLedger()
        for _ in 0..<2 { try await LedgerConformance.check { ledger } }
    }

    @Test(arguments: MistakenLedger.Mistake.allCases)
    func mistakesAreFound(_ mistake: MistakenLedger.Mistake) async throws {
        let ledger = MistakenLedger(mistake: mistake)
        await #expect(throws: LedgerViolation.self) {
            // On a busy machine, a thread may stand still just before it reads the clock too early, and so read it in time.
            for _ in 0..<5 { try await LedgerConformance.check(patience: .seconds(2)) { ledger } }
        }
    }

    @Test
    func timeIsThatOfTheGivenClock() async throws {
        let time = Shared(Duration.seconds(1_000))
        let ledger = MemoryLedger(wallTime: { time.value })
        let task = TaskKey(scheduler: "s", task: "t")
        func report(_ worker: String) async throws -> [String] {
            let report = WorkerReport(worker: worker, clockOffset: 0, definitions: [:], seen: nil)
            return try await ledger.report(report, of: "s").reports.map(\.worker)
        }
        #expect(try await report("b") == ["b"])
        time.change { $0 += .seconds(3_600) }
        #expect(try await report("a") == ["a", "b"])
        time.change { $0 += .seconds(1) }
        // Workers hear nothing of the other one any more, and people still do.
        #expect(try await report("a") == ["a"])
        #expect(try await ledger.workers(of: "s").reports.map(\.worker) == ["a", "b"])
        time.change { $0 += .seconds(86_401) }
        #expect(try await ledger.workers(of: "s").reports.isEmpty)
        let now = try await ledger.decide(about: task, lookingUp: nil) { _, reading in reading.now }
        #expect(now == UnixTime(milliseconds: 91_002_000))
        #expect(try await ledger.tasks(of: "s", named: nil).now == now)
    }

    /// The machine of an operator may lack what a schedule needs, such as a region of the time zone database.
    @Test
    func aTaskCanBePausedWhereItsTimesCannotBeTold() async throws {
        let ledger = MemoryLedger()
        try await ledger.decide(about: TaskKey(scheduler: "s", task: "t"), lookingUp: nil) { record, reading in
            let task = try ScheduledTask("t", schedule: .every(.seconds(60))) { _ in }
            var known = TaskRecord(task.definition, revision: nil, at: reading.now, by: task.timetable)
            known.definition.schedule = .cron("0 3 * * *", timeZone: "Mars/Olympus_Mons")
            record = known
        }
        let operating = ScheduleLedger(ledger)
        try await operating.pause("t", in: "s")
        #expect(try await operating.status(of: "s").map { $0.pausedSince != nil } == [true])
        // Which times are left out cannot be told.
        let error = await #expect(throws: ScheduleError.self) { try await operating.resume("t", in: "s") }
        #expect(error?.code == .unknownTimeZone)
    }

    @Test
    func whatIsCancelledChangesNothing() async throws {
        let ledger = MemoryLedger()
        let hasDecided = AtomicFlag()
        let decision = Task {
            while !Task.isCancelled { await Task.yield() }
            try await ledger.decide(about: TaskKey(scheduler: "s", task: "t"), lookingUp: nil) { _, _ in
                hasDecided.set()
            }
        }
        decision.cancel()
        await #expect(throws: CancellationError.self) { try await decision.value }
        #expect(!hasDecided.isSet)
    }
}

/// A ledger with a mistake.
struct MistakenLedger: LedgerStorage {
    enum Mistake: CaseIterable, Sendable {
        case decisionsOverlap, keepsWhatFailed, readsTheClockFirst, losesNews, findsNoFormerRun, mixesSchedulers
        case readsAllTasks, tellsTheOldestFirst, tellsOfAllTimes, tellsAll, forgetsNothing, purgesAll, purgesRecords
        case tellsNoOtherWorkers, tellsOfNoChange
    }

    var ledger = MemoryLedger()
    let mistake: Mistake
    /// The initial notification causes a second poll, which races with the first change.
    var sendsInitialNotification = true

    func decide<Answer: Sendable>(
        about task: TaskKey,
        lookingUp identifier: String?,
        _ decision: @escaping @Sendable (inout TaskRecord?, LedgerReading) throws -> Answer
    ) async throws -> Answer {
        let task = TaskKey(scheduler: scheduler(task.scheduler), task: task.task)
        switch mistake {
        case .decisionsOverlap:
            let (kept, reading) = try await ledger.decide(about: task, lookingUp: identifier) { ($0, $1) }
            try await Task.sleep(for: .milliseconds(1))
            var record = kept
            let answer = try decision(&record, reading)
            let decided = record
            try await ledger.decide(about: task, lookingUp: nil) { record, _ in record = decided }
            return answer
        case .keepsWhatFailed:
            let outcome = try await ledger.decide(about: task, lookingUp: identifier) { record, reading in
                Result { try decision(&record, reading) }
            }
            return try outcome.get()
        case .readsTheClockFirst:
            // Not asked of the ledger, whose answer would wait for the other decision.
            let now = UnixTime(milliseconds: Runtime.system.wallTime().milliseconds)
            return try await ledger.decide(about: task, lookingUp: identifier) { record, reading in
                try decision(&record, LedgerReading(now: now, former: reading.former))
            }
        case .losesNews:
            return try await ledger.decide(about: task, lookingUp: identifier) { record, reading in
                defer { record?.news = [] }
                return try decision(&record, reading)
            }
        case .findsNoFormerRun: return try await ledger.decide(about: task, lookingUp: nil, decision)
        default: return try await ledger.decide(about: task, lookingUp: identifier, decision)
        }
    }

    func schedulers() async throws -> Set<String> {
        try await ledger.schedulers()
    }

    func tasks(of scheduler: String, named names: Set<String>?) async throws -> LedgerTasks {
        try await ledger.tasks(of: self.scheduler(scheduler), named: mistake == .readsAllTasks ? nil : names)
    }

    func report(_ worker: WorkerReport, of scheduler: String) async throws -> LedgerWorkers {
        let workers = try await ledger.report(worker, of: self.scheduler(scheduler))
        guard mistake == .tellsNoOtherWorkers else { return workers }
        return LedgerWorkers(now: workers.now, reports: workers.reports.filter { $0.worker == worker.worker })
    }

    func lastForget(of scheduler: String) async throws -> UnixTime? {
        try await ledger.lastForget(of: self.scheduler(scheduler))
    }

    func workers(of scheduler: String) async throws -> LedgerWorkers {
        let workers = try await ledger.workers(of: self.scheduler(scheduler))
        return mistake == .tellsNoOtherWorkers ? LedgerWorkers(now: workers.now, reports: []) : workers
    }

    func account(of task: TaskKey, since start: UnixTime?, through end: UnixTime?, limit: Int) async throws
        -> [AccountEntry]
    {
        let account = try await ledger.account(
            of: TaskKey(scheduler: scheduler(task.scheduler), task: task.task),
            since: mistake == .tellsOfAllTimes ? nil : start,
            through: end,
            limit: mistake == .tellsAll ? .max : limit
        )
        return mistake == .tellsTheOldestFirst ? account.reversed() : account
    }

    func forget(_ task: TaskKey) async throws -> Bool {
        if mistake == .forgetsNothing { return true }
        return try await ledger.forget(TaskKey(scheduler: scheduler(task.scheduler), task: task.task))
    }

    func purge(_ scheduler: String, endedBefore time: UnixTime) async throws -> Int {
        let scheduler = self.scheduler(scheduler)
        let time = mistake == .purgesAll ? UnixTime(milliseconds: .max) : time
        let count = try await ledger.purge(scheduler, endedBefore: time)
        if mistake == .purgesRecords {
            for task in try await ledger.tasks(of: scheduler, named: nil).records.keys {
                _ = try await ledger.forget(TaskKey(scheduler: scheduler, task: task))
            }
        }
        return count
    }

    func changes(of scheduler: String) -> AsyncStream<Void> {
        guard mistake == .tellsOfNoChange else { return ledger.changes(of: self.scheduler(scheduler)) }
        return AsyncStream { if sendsInitialNotification { $0.yield() } }
    }

    private func scheduler(_ name: String) -> String { mistake == .mixesSchedulers ? "one for all" : name }
}
