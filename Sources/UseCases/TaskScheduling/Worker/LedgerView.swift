// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// What a worker knows of its ledger, and what waits for news of it.
final class LedgerView: Sendable {
    private struct State {
        var clock = LedgerClock()
        var records: [String: Reading] = [:]
        /// The workers that can start tasks.
        var workers: [WorkerReport] = []
        /// What keeps tasks from starting here.
        var obstacles: Set<ScheduleObstacle> = [.ledger]
        /// What was told of that last; nil before the first answer of the ledger, or its first failure.
        var wasReady: Bool?
        /// The tasks whose code this worker has, and others have a newer one.
        var outdated: Set<String> = []
        /// In what definitions differ, by the names of the tasks.
        var differences: [String: String] = [:]
        var ownAttempts: Set<String> = []
        /// The tasks that are to be read again.
        var wanted: Set<String> = []
        var news: [String: EventHub<Void>] = [:]
    }

    /// A record as it was at a moment.
    struct Reading: Sendable {
        var record: TaskRecord
        /// What the ledger's clock showed, which may have been set back since.
        var time: UnixTime
        /// By this worker's clock: a look at the ledger that began later shows nothing older.
        var moment: ContinuousClock.Instant
    }

    private let state: Mutex<State>
    private let worker: String
    private let lockTTL: Duration
    private let requests = EventHub<Void>()

    init(worker: String, lockTTL: Duration) {
        self.worker = worker
        self.lockTTL = lockTTL
        state = Mutex(State())
    }

    // MARK: News

    /// An element at once, and whenever there is news of a task.
    func news(of task: String) -> AsyncStream<Void> {
        let hub = state.withLock { state in
            let hub = state.news[task] ?? EventHub()
            state.news[task] = hub
            return hub
        }
        let news = hub.listen(keepingNewest: 1)
        hub.tell(())
        return news
    }

    /// Wakes what waits for news, so that it looks for itself.
    func wakeAll() {
        wake(state.withLock { Array($0.news.keys) })
    }

    /// Wakes what waits for news of some tasks, so that it looks for itself.
    func wake(_ tasks: some Sequence<String>) {
        for hub in state.withLock({ state in tasks.sorted().compactMap { state.news[$0] } }) { hub.tell(()) }
    }

    // MARK: Reading

    /// Has the record of a task read again; those that ask at the same time are served by one look.
    func request(_ task: String) {
        state.withLock { _ = $0.wanted.insert(task) }
        requests.tell(())
    }

    /// An element at once, and whenever tasks are to be read again.
    func requested() -> AsyncStream<Void> {
        let requested = requests.listen(keepingNewest: 1)
        requests.tell(())
        return requested
    }

    /// The tasks that are to be read again.
    func takeRequests() -> Set<String> {
        state.withLock { state in
            defer { state.wanted = [] }
            return state.wanted
        }
    }

    /// Takes records that were read.
    ///
    /// - Parameter names: those that were asked for; nil for all.
    func take(
        _ tasks: LedgerTasks,
        named names: Set<String>?,
        asked: ContinuousClock.Instant,
        answered: ContinuousClock.Instant
    ) {
        let (changed, mustReadAgain) = state.withLock { state in
            let isClockSet = state.clock.observe(tasks.now, asked: asked, answered: answered)
            let read = names ?? Set(state.records.keys).union(tasks.records.keys)
            // Of those that were not asked for, most have not changed, and wait for their time.
            var changed = names ?? (isClockSet ? read : [])
            for name in read {
                if names == nil, state.records[name]?.record != tasks.records[name] { changed.insert(name) }
                // This worker has decided about the task meanwhile: what was read may be from before that, or not.
                if let known = state.records[name], known.moment > asked {
                    state.wanted.insert(name)
                } else {
                    state.records[name] = tasks.records[name].map {
                        Reading(record: $0, time: tasks.now, moment: asked)
                    }
                }
            }
            return (changed, !state.wanted.isEmpty)
        }
        if mustReadAgain { requests.tell(()) }
        wake(changed)
    }

    /// Takes what a decision of this worker left.
    func take(
        _ record: TaskRecord,
        of task: String,
        _ reading: LedgerReading,
        asked: ContinuousClock.Instant,
        answered: ContinuousClock.Instant
    ) {
        let isUncertain = state.withLock { state in
            if reading.isMeasured { state.clock.observe(reading.now, asked: asked, answered: answered) }
            // Of two decisions at the same time, either may be the later one.
            let isUncertain = state.records[task].map { $0.moment > asked } ?? false
            state.records[task] = Reading(record: record, time: reading.now, moment: answered)
            return isUncertain
        }
        if isUncertain { request(task) }
        wake([task])
    }

    /// Notes that the ledger knows a task no more.
    func forget(_ task: String) { state.withLock { $0.records[task] = nil } }

    /// Takes what the workers say of themselves that can start tasks.
    func take(
        _ workers: [WorkerReport],
        at time: UnixTime,
        asked: ContinuousClock.Instant,
        answered: ContinuousClock.Instant
    ) {
        let isOtherRanking = state.withLock { state in
            state.clock.observe(time, asked: asked, answered: answered)
            let isOther = WorkerRanking(state.workers).workers != WorkerRanking(workers).workers
            state.workers = workers
            return isOther
        }
        // It may be this worker's turn now.
        if isOtherRanking { wakeAll() }
    }

    // MARK: What is known

    /// What the ledger's clock shows now, at least; nil before its first answer.
    func time(at moment: ContinuousClock.Instant) -> UnixTime? { state.withLock { $0.clock.time(at: moment) } }

    /// How long it takes until the ledger's clock shows a time.
    func delay(until time: UnixTime, from moment: ContinuousClock.Instant) -> Duration {
        state.withLock { $0.clock.delay(until: time, from: moment) }
    }

    var incidents: [ScheduleIncident] { state.withLock { $0.records.values.flatMap { $0.record.incidents ?? [] } } }

    var ownAttempts: Set<String> { state.withLock { $0.ownAttempts } }

    func record(of task: String) -> TaskRecord? { state.withLock { $0.records[task]?.record } }

    /// What the ledger's clock showed when the record of a task was read last.
    func readTime(of task: String) -> UnixTime? { state.withLock { $0.records[task]?.time } }

    /// Whether this worker is the one of all that does something for the scheduler; none does if clocks are apart.
    func isFirst(for subject: String) -> Bool {
        state.withLock {
            $0.obstacles.isDisjoint(with: Self.ledgerObstacles)
                && WorkerRanking($0.workers).rank(of: worker, for: subject) == 0
        }
    }

    /// What a worker has to decide with about a task; nil if nothing may start, or the ledger does not know the task.
    func outlook(on task: String, place: Int, at moment: ContinuousClock.Instant) -> (WorkerOutlook, TaskRecord)? {
        state.withLock { state in
            guard state.obstacles.isEmpty, !state.outdated.contains(task), let reading = state.records[task],
                let now = state.clock.time(at: moment)
            else { return nil }
            let outlook = WorkerOutlook(
                worker: worker,
                place: place,
                ranking: WorkerRanking(state.workers, for: task, revision: reading.record.revision),
                lockTTL: lockTTL,
                ownAttempts: state.ownAttempts,
                read: reading.time,
                now: now
            )
            return (outlook, reading.record)
        }
    }

    // MARK: What hinders

    /// What the ledger's last answer, or its failure, tells of; the one replaces the other.
    private static let ledgerObstacles: Set<ScheduleObstacle> = [.ledger, .clock]

    /// Notes that something keeps tasks from starting here, or does so no more.
    ///
    /// - Returns: whether it is news that tasks can start here, or that they cannot.
    func note(_ obstacle: ScheduleObstacle, isThere: Bool) -> Bool {
        let (isChange, isNews) = state.withLock { state in
            let former = state.obstacles
            state.obstacles.subtract(obstacle == .locks ? [.locks] : Self.ledgerObstacles)
            if isThere { state.obstacles.insert(obstacle) }
            let isReady = state.obstacles.isEmpty
            defer { state.wasReady = isReady }
            return (state.obstacles != former, state.wasReady != isReady)
        }
        if isChange, !isThere { wakeAll() }
        return isNews
    }

    func hasObstacle(_ obstacle: ScheduleObstacle) -> Bool { state.withLock { $0.obstacles.contains(obstacle) } }

    /// Notes in what the ledger's definition of a task differs from this worker's.
    ///
    /// - Parameter isOutdated: whether this worker leaves the task to others for that.
    /// - Returns: whether that is news.
    func note(_ difference: String?, of task: String, isOutdated: Bool) -> Bool {
        let (isNews, isReleased) = state.withLock { state in
            let isReleased: Bool = !isOutdated && state.outdated.contains(task)
            defer { state.differences[task] = difference }
            if isOutdated { state.outdated.insert(task) } else { state.outdated.remove(task) }
            return (state.differences[task] != difference, isReleased)
        }
        if isNews || isReleased { wake([task]) }
        return isNews
    }

    /// Keeps a task from starting until its definition has been compared with the ledger's.
    func holdUntilCompared(_ task: String) { state.withLock { _ = $0.outdated.insert(task) } }

    /// Notes an attempt that this process runs, until it is over.
    func begin(_ attempt: String) { state.withLock { _ = $0.ownAttempts.insert(attempt) } }

    func end(_ attempt: String) { state.withLock { _ = $0.ownAttempts.remove(attempt) } }
}
