// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import TaskScheduling

/// Judges what scheduled tasks did, by two tables without keys: each run writes a row before it does anything else, and
/// whatever the ledger keeps is copied as it comes.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class ScheduleJudge: @unchecked Sendable {
    /// What a run wrote.
    struct Row {
        let occurrence: Occurrence
        let attempt: Int
        let token: FencingToken
        let process: SimulatedProcess
        /// Nil when it has ended.
        var run: Run?
        var hasSucceeded = false

        /// Whether it is at work, and may count on its lock.
        var hasLock: Bool { !process.isDead && run.map { (try? $0.requireValid()) != nil } ?? false }
    }

    /// What the ledger told of one task.
    struct Book {
        let task: PlannedTask
        /// What the ledger keeps of it now.
        var record: TaskRecord
        var history: ScheduleHistory = ScheduleHistory()
        /// When it got its present revision.
        var revisionTime: Int64 = 0
        /// What the clocks showed at the times that were decided on, in milliseconds, as told by the host that decided.
        var nominals: [String: Int64] = [:]
        /// The attempts that workers were given.
        var claims: [(run: RunRecord, process: SimulatedProcess)] = []
        /// The attempts that have ended.
        var ended: [RunRecord] = []
        var omissions: [(first: Int64, last: Int64, count: Int, reason: Omission.Reason)] = []
    }

    private let world: SimulatedWorld
    let judge: Judge
    let plan: SchedulePlan
    private(set) var rows: [String: [Row]] = [:]
    private(set) var books: [String: Book] = [:]
    private(set) var runCount = 0
    /// How often each process has asked the ledger in vain, in the second in which it did last.
    private var requests: [Int: (second: Int64, count: Int)] = [:]

    /// How often that may be: a worker that does more goes in circles.
    private static let mostRequests = 40

    init(_ plan: SchedulePlan, world: SimulatedWorld, judge: Judge) {
        self.plan = plan
        self.world = world
        self.judge = judge
    }

    // MARK: Runs

    /// A run begins, and writes its row.
    ///
    /// - Returns: the place of the row.
    func begins(_ run: Run, of task: PlannedTask, in process: SimulatedProcess) -> Int {
        let others = rows[task.name, default: []]
        let row = Row(
            occurrence: run.occurrence,
            attempt: run.attempt,
            token: run.fencingToken,
            process: process,
            run: run
        )
        rows[task.name, default: []].append(row)
        runCount += 1
        let text =
            "\(run.task) \(run.occurrence) attempt \(run.attempt), token \(run.fencingToken), "
            + "in process \(process.number)"
        world.note(Int64(run.attempt), "begins: \(text)")
        let key = key(of: run.occurrence, task)
        for other in others where self.key(of: other.occurrence, task) == key {
            if task.attempts == nil || other.attempt == row.attempt {
                judge.violated(.startedTwice, "\(text), and before in process \(other.process.number)")
            } else if other.token == row.token || (other.attempt < row.attempt) != (other.token < row.token) {
                judge.violated(.attemptOrder, "\(text), and attempt \(other.attempt) had \(other.token)")
            }
        }
        let claims: [(run: RunRecord, process: SimulatedProcess)] = books[task.name]?.claims ?? []
        if !claims.contains(where: { $0.process === process && $0.run.isAttempt(run) }) {
            judge.violated(.unclaimedStart, text)
        }
        let atWork = others.count(where: \.hasLock)
        let isChecked: Bool = judge.checksGrant(
            of: task.locks(of: Simulation.scheduler),
            to: process,
            beside: others.map(\.process)
        )
        if isChecked, atWork >= task.mostAtATime, row.hasLock {
            judge.violated(.tooManyRuns, "\(text), beside \(atWork) others that have their locks")
        }
        return others.count
    }

    func ended(_ place: Int, of task: PlannedTask, hasSucceeded: Bool) {
        guard var row = rows[task.name]?[place] else { return }
        row.run = nil
        row.hasSucceeded = hasSucceeded
        rows[task.name]?[place] = row
        let outcome = hasSucceeded ? "well" : "badly"
        world.note(Int64(place), "ends \(outcome): \(task.name) \(row.occurrence) attempt \(row.attempt)")
    }

    /// A process asks the ledger something.
    func asks(_ process: SimulatedProcess) {
        let second = world.now / .second
        let count = requests[process.number].map { $0.second == second ? $0.count + 1 : 1 } ?? 1
        requests[process.number] = (second, count)
        if count > Self.mostRequests {
            let text = "process \(process.number) asks \(count) times within a second, and changes nothing"
            judge.violated(.restless, text)
        }
    }

    // MARK: The ledger

    /// The ledger keeps what a process has decided.
    func decided(_ record: TaskRecord, _ before: TaskRecord?, about name: String, by route: LedgerRoute) {
        guard let task = plan.task(name), record != before else { return }
        requests[route.process.number] = nil
        let now = route.ledger.milliseconds
        var book = books[name] ?? Book(task: task, record: record)
        book.record = record
        if record.definition.schedule != before?.definition.schedule,
            let edition = (0..<2).first(where: { task.schedule(inEdition: $0) == record.definition.schedule })
        {
            book.history.periods.append((max(now, book.history.periods.last?.start ?? now), task.intervals[edition]))
        }
        if record.revision != before?.revision || record.definition.schedule != before?.definition.schedule {
            world.note(0, "\(name) has the definition of revision \(record.revision ?? 0) from now on")
            // Names that are used again hide that a worker had the newer one.
            let isLost = plan.isNamedByProcess && record.revision ?? 0 < before?.revision ?? 0
            if isLost, world.now - book.revisionTime < 90 * .second {
                judge.violated(.definitionLost, "\(name): process \(route.process.number) has an older one adopted")
            }
            book.revisionTime = world.now
        }
        for run in record.open { book.learn(run.occurrence, route) }
        for entry in record.news { take(entry, &book, route) }
        let running = record.open.filter { $0.state == .running }
        for run in running {
            let former = before?.open.first { $0.occurrence == run.occurrence && $0.attempt == run.attempt }
            guard former?.state != .running else { continue }
            judgeClaim(of: run, running.count, book, route, now)
            book.claims.append((run, route.process))
        }
        books[name] = book
    }

    private func judgeClaim(of run: RunRecord, _ runningCount: Int, _ book: Book, _ route: LedgerRoute, _ now: Int64) {
        let task = book.task
        let text = "\(task.name) \(run.occurrence) attempt \(run.attempt) by process \(route.process.number)"
        world.note(now, "the ledger gives \(text), token \(run.fencingToken?.rawValue ?? 0)")
        let scheduled = UnixTime(run.occurrence.scheduledFor).milliseconds
        // Before another attempt, the clock may have been set back.
        if run.attempt == 1, scheduled > now { judge.violated(.earlyStart, "\(text), \(scheduled - now) ms too early") }
        // Slots have locks of their own, and an occurrence stays in its slot.
        let former = book.claims.last { task.mostAtATime == 1 || $0.run.occurrence == run.occurrence }?.run
        if let before = former?.fencingToken, let token = run.fencingToken, before >= token {
            judge.violated(.attemptOrder, "\(text) has token \(token), after \(before)")
        }
        if runningCount > task.mostAtATime {
            judge.violated(.tooManyRuns, "\(text): \(runningCount) run in the ledger")
        }
        if let revision = task.revision(inEdition: route.edition), revision < book.record.revision ?? 0 {
            judge.violated(.supersededStart, "\(text), whose code is older than the definition")
        }
        guard run.attempt == 1, run.occurrence.origin == .schedule, task.kind != .after,
            let nominal = book.nominals[run.occurrence.identifier],
            let edition = (0..<2).first(where: { task.schedule(inEdition: $0) == book.record.definition.schedule }),
            !nominal.isMultiple(of: task.intervals[edition])
        else { return }
        judge.violated(.supersededStart, "\(text), which is no time of the present schedule")
    }

    private func take(_ entry: AccountEntry, _ book: inout Book, _ route: LedgerRoute) {
        switch entry {
        case .run(let run):
            book.learn(run.occurrence, route)
            book.ended.append(run)
            let text = "\(book.task.name) \(run.occurrence) attempt \(run.attempt) \(run.state)"
            world.note(Int64(run.attempt), "the ledger: \(text)")
            guard run.state == .succeeded || run.state == .failed else { return }
            let wasTold = rows[book.task.name, default: []].contains { row in
                row.run == nil && row.occurrence == run.occurrence && row.attempt == run.attempt
                    && row.hasSucceeded == (run.state == .succeeded)
            }
            if !wasTold { judge.violated(.foreignEnd, text) }
        case .omission(let omission):
            let (first, last) = (book.learn(omission.first, route), book.learn(omission.last, route))
            book.omissions.append((first, last, omission.count, omission.reason))
            world.note(first, "the ledger: \(book.task.name) \(omission)")
        case _: break
        }
    }

    /// What tells an occurrence from others: what the clocks show, for times of a schedule.
    private func key(of occurrence: Occurrence, _ task: PlannedTask) -> String {
        guard occurrence.origin == .schedule else { return occurrence.identifier }
        return books[task.name]?.nominals[occurrence.identifier].map { "\($0)" } ?? occurrence.identifier
    }
}

extension ScheduleJudge.Book {
    /// Notes what the clocks of a region showed at a time, on the host that was the first to decide on it.
    @discardableResult
    fileprivate mutating func learn(_ occurrence: Occurrence, _ route: LedgerRoute) -> Int64 {
        if let known = nominals[occurrence.identifier] { return known }
        let offset = task.kind == .cron ? Int64(route.zoneOffset) * 1_000 : 0
        let nominal = UnixTime(occurrence.scheduledFor).milliseconds + offset
        nominals[occurrence.identifier] = nominal
        return nominal
    }
}

extension RunRecord {
    // The optimiser of Swift 6.3.1 fails its ownership check when it inlines this comparison.
    @inline(never)
    fileprivate func isAttempt(_ run: Run) -> Bool {
        let token: FencingToken? = fencingToken
        return token == run.fencingToken && attempt == run.attempt && occurrence == run.occurrence
    }
}
