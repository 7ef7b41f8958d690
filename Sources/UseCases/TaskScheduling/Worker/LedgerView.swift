// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// What a worker knows of its ledger.
final class LedgerView: Sendable {
    /// The record of a task that runs here.
    struct Reading: Sendable {
        var record: TaskRecord
        /// What the ledger's clock showed, which may have been set back since.
        var time: UnixTime
        /// By this worker's clock: a look at the ledger that began later shows nothing older.
        var moment: ContinuousClock.Instant
    }

    /// What the dispatcher needs to know of the last heartbeat.
    struct Standing: Sendable {
        /// The version of the scheduler that this worker has compared its tasks with.
        var version: Int?
        /// The IDs of the tasks that this worker cannot start.
        var excluded: Set<String> = []
        /// The offers that may hide a crontab task; nil unless this worker has crontabs.
        var offers: [Offer]?
        /// The names of the workers that can start tasks.
        var workers: [String] = []
        /// The ledger is an older copy if its counter is lower.
        var counter: Int64 = 0
        /// No run starts later, because another ledger may have taken over.
        var end: UnixTime = Schedule.endOfTime
        /// What was due until then may have run under another ledger.
        var predecessorsEnd: UnixTime = UnixTime(milliseconds: 0)
    }

    private struct State {
        var clock: LedgerClock = LedgerClock()
        var standing: Standing = Standing()
        /// What keeps tasks from starting here.
        var obstacles: Set<ScheduleObstacle> = [.ledger]
        /// What was told of that last; nil before the first answer of the ledger, or its first failure.
        var wasReady: Bool?
        /// The IDs of the tasks that run here, by attempt.
        var attempts: [String: String] = [:]
        var watches: [String: (count: Int, reading: Reading?, news: EventHub<Void>)] = [:]
        /// The incidents that this process has reported.
        var reported: Set<String> = []
    }

    private let state: Mutex<State> = Mutex(State())
    /// Asks for the records of the running tasks to be read again.
    let readRequests: EventHub<Void> = EventHub()

    var standing: Standing { state.withLock { $0.standing } }

    func update(_ body: (inout Standing) -> Void) { state.withLock { body(&$0.standing) } }

    func isExcluded(_ id: String) -> Bool { state.withLock { $0.standing.excluded.contains(id) } }

    /// Whether it is a crontab task that no live worker has, and that is in no rejected file, which is an incident of its own.
    func isExpected(_ record: TaskRecord) -> Bool {
        guard let source = record.source, let offers = standing.offers else { return false }
        return !offers.contains { $0.tasks[record.name] != nil || $0.mayHide(source) }
    }

    /// Returns true once for each incident.
    func isUnreported(_ incident: ScheduleIncident) -> Bool {
        state.withLock { $0.reported.insert(incident.identity).inserted }
    }

    // MARK: The clock

    func observe(_ time: UnixTime, asked: ContinuousClock.Instant, answered: ContinuousClock.Instant) {
        state.withLock { _ = $0.clock.observe(time, asked: asked, answered: answered) }
    }

    /// What the ledger's clock shows now, at least; nil before its first answer.
    func time(at moment: ContinuousClock.Instant) -> UnixTime? { state.withLock { $0.clock.time(at: moment) } }

    /// How long it takes until the ledger's clock shows a time.
    func delay(until time: UnixTime, from moment: ContinuousClock.Instant) -> Duration {
        max(.zero, time - (self.time(at: moment) ?? time))
    }

    // MARK: Running tasks

    var runningTasks: Set<String> { state.withLock { Set($0.watches.keys) } }
    var ownAttempts: Set<String> { state.withLock { Set($0.attempts.keys) } }

    func isOwn(_ attempt: String) -> Bool { state.withLock { $0.attempts[attempt] != nil } }

    /// Follows the record of a task until the attempt ends.
    func begin(_ attempt: String, of id: String) {
        state.withLock { state in
            state.attempts[attempt] = id
            state.watches[id, default: (0, nil, EventHub())].count += 1
        }
    }

    func end(_ attempt: String) {
        state.withLock { state in
            guard let id = state.attempts.removeValue(forKey: attempt) else { return }
            state.watches[id]?.count -= 1
            if state.watches[id]?.count == 0 { state.watches[id] = nil }
        }
    }

    func reading(of id: String) -> Reading? { state.withLock { $0.watches[id]?.reading } }

    /// Takes a record of a running task, unless a later one may be known already.
    ///
    /// - Parameter moment: when a read began, or a decision was answered.
    func take(_ record: TaskRecord, of id: String, at time: UnixTime, _ moment: ContinuousClock.Instant) {
        let isOutdated: Bool? = state.withLock { state in
            guard let watch = state.watches[id] else { return nil }
            guard watch.reading?.moment ?? moment <= moment else { return true }
            state.watches[id]?.reading = Reading(record: record, time: time, moment: moment)
            return false
        }
        if isOutdated == true { readRequests.tell(()) } else if isOutdated == false { wake(id) }
    }

    /// An element at once, and whenever there is news of a running task.
    func news(of id: String) -> AsyncStream<Void> {
        let hub: EventHub<Void> = state.withLock { $0.watches[id]?.news } ?? EventHub()
        defer { hub.tell(()) }
        return hub.listen(keepingNewest: 1)
    }

    func wake(_ id: String) { state.withLock { $0.watches[id]?.news }?.tell(()) }

    // MARK: What hinders

    var obstacles: Set<ScheduleObstacle> { state.withLock { $0.obstacles } }

    /// Notes that something keeps tasks from starting here, or does so no more.
    ///
    /// - Returns: whether it is news that tasks can start here, or that they cannot.
    func note(_ obstacle: ScheduleObstacle, isThere: Bool) -> Bool {
        state.withLock { state in
            // The ledger's last answer, or its failure, tells of both.
            state.obstacles.subtract(obstacle == .locks ? [.locks] : [.ledger, .clock])
            if isThere { state.obstacles.insert(obstacle) }
            return exchange(&state.wasReady, with: state.obstacles.isEmpty) != state.obstacles.isEmpty
        }
    }
}
