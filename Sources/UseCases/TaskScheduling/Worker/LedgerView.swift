// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// A worker's local view of its ledger.
final class LedgerView: Sendable {
    /// The last known record of a task that is running on this worker.
    struct Reading: Sendable {
        var record: TaskRecord
        /// The ledger's time at the reading; its clock may have been set back since.
        var time: UnixTime
        /// The local instant of the reading; a read that starts later cannot return an older record.
        var moment: ContinuousClock.Instant
    }

    /// The results of the last heartbeat that the dispatcher needs.
    struct DispatchState: Sendable {
        /// The version of the scheduler's state with which this worker last reconciled its tasks.
        var version: Int?
        /// The IDs of the tasks that this worker cannot start.
        var excludedTaskIDs: Set<String> = []
        /// The IDs of the tasks that run after each task, by its ID.
        var followerIDs: [String: [String]] = [:]
        /// The offers of the live workers, used to find orphaned crontab tasks; nil unless this worker has crontabs.
        var offers: [Offer]?
        /// The names of the workers that can start tasks.
        var workers: [String] = []
        /// The highest known heartbeat counter; a ledger with a lower one is a stale copy.
        var counter: Int64 = 0
        /// The time after which no run may start, because another ledger may have taken over.
        var startDeadline: UnixTime = Schedule.endOfTime
        /// The time up to which occurrences may have run under a previous ledger.
        var previousLedgersDeadline: UnixTime = UnixTime(milliseconds: 0)
    }

    private struct State {
        var clock: LedgerClock = LedgerClock()
        var dispatchState: DispatchState = DispatchState()
        /// The conditions that prevent this worker from starting tasks.
        var obstacles: Set<ScheduleObstacle> = [.ledger]
        /// The readiness that was last reported, or nil before the ledger's first response or failure.
        var wasReady: Bool?
        /// The IDs of the tasks that are running on this worker, by attempt identifier.
        var attempts: [String: String] = [:]
        var watches: [String: (count: Int, reading: Reading?, news: EventHub<Void>)] = [:]
        /// The incidents that this process has reported.
        var reported: Set<String> = []
    }

    private let state: Mutex<State> = Mutex(State())
    /// Requests to reread the records of the running tasks.
    let readRequests: EventHub<Void> = EventHub()

    var dispatchState: DispatchState { state.withLock { $0.dispatchState } }

    func update(_ body: (inout DispatchState) -> Void) { state.withLock { body(&$0.dispatchState) } }

    func isExcluded(_ id: String) -> Bool { state.withLock { $0.dispatchState.excludedTaskIDs.contains(id) } }

    /// Returns whether the record is a crontab task that no live worker has.
    ///
    /// Tasks that may be in a rejected file are excluded, because the rejection is a separate incident.
    func isOrphaned(_ record: TaskRecord) -> Bool {
        guard let source = record.source, let offers = dispatchState.offers else { return false }
        return !offers.contains { $0.tasks[record.name] != nil || $0.mayHaveInUnreadFile(source) }
    }

    /// Marks an incident as reported, and returns whether this is the first time.
    func markReported(_ incident: ScheduleIncident) -> Bool {
        state.withLock { $0.reported.insert(incident.identity).inserted }
    }

    // MARK: The clock

    func observe(_ time: UnixTime, asked: ContinuousClock.Instant, answered: ContinuousClock.Instant) {
        state.withLock { _ = $0.clock.observe(time, asked: asked, answered: answered) }
    }

    /// Returns a lower bound on the ledger's time, or nil before its first response.
    func time(at moment: ContinuousClock.Instant) -> UnixTime? { state.withLock { $0.clock.time(at: moment) } }

    /// Returns the delay until the ledger's clock reaches a time.
    func delay(until time: UnixTime, from moment: ContinuousClock.Instant) -> Duration {
        max(.zero, time - (self.time(at: moment) ?? time))
    }

    // MARK: Running tasks

    var runningTasks: Set<String> { state.withLock { Set($0.watches.keys) } }
    var ownAttempts: Set<String> { state.withLock { Set($0.attempts.keys) } }

    func isOwn(_ attempt: String) -> Bool { state.withLock { $0.attempts[attempt] != nil } }

    /// Tracks the record of a task until the attempt ends.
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

    /// Stores the record of a running task, unless the stored one may be newer.
    ///
    /// - Parameter moment: The instant at which the read started, or at which the update's response arrived.
    func updateRecord(_ record: TaskRecord, of id: String, at time: UnixTime, _ moment: ContinuousClock.Instant) {
        let isOutdated: Bool? = state.withLock { state in
            guard let watch = state.watches[id] else { return nil }
            guard watch.reading?.moment ?? moment <= moment else { return true }
            state.watches[id]?.reading = Reading(record: record, time: time, moment: moment)
            return false
        }
        if isOutdated == true { readRequests.emit(()) } else if isOutdated == false { wake(id) }
    }

    /// Returns a stream that yields immediately, and whenever a running task's record is updated or `wake` is called.
    func recordUpdates(of id: String) -> AsyncStream<Void> {
        let hub: EventHub<Void> = state.withLock { $0.watches[id]?.news } ?? EventHub()
        defer { hub.emit(()) }
        return hub.listen(keepingNewest: 1)
    }

    func wake(_ id: String) { state.withLock { $0.watches[id]?.news }?.emit(()) }

    // MARK: Obstacles

    var obstacles: Set<ScheduleObstacle> { state.withLock { $0.obstacles } }

    /// Sets or clears a condition that prevents this worker from starting tasks.
    ///
    /// - Returns: Whether the worker's readiness has changed.
    func setObstacle(_ obstacle: ScheduleObstacle, isThere: Bool) -> Bool {
        state.withLock { state in
            // Each response or failure of the ledger supersedes both the ledger and the clock obstacle.
            state.obstacles.subtract(obstacle == .locks ? [.locks] : [.ledger, .clock])
            if isThere { state.obstacles.insert(obstacle) }
            return exchange(&state.wasReady, with: state.obstacles.isEmpty) != state.obstacles.isEmpty
        }
    }
}
