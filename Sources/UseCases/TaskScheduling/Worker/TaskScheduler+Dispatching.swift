// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// The dispatcher, which reserves due tasks so that only one worker competes for each lock.
///
/// Its batches grow while there is a backlog.
extension TaskScheduler {
    private static let maximumBatchSize: Int = 32

    var isAtConcurrencyLimit: Bool { runCount.load(ordering: .relaxed) >= configuration.maximumConcurrentRuns ?? .max }

    /// Starts runs until the worker is drained and they have ended, or until a permanent error occurs.
    func dispatch() async throws {
        let failure: ErrorBox = ErrorBox()
        try await withThrowingDiscardingTaskGroup { group in
            var batch: Int = 1
            try await ChangeWatcher().run(on: dispatchRequests.listen(keepingNewest: 1), runtime) {
                guard !isDraining, failure.error.withLock(\.self) == nil else { return nil }
                guard view.obstacles.isEmpty, !isAtConcurrencyLimit else { return configuration.reportInterval }
                let reservations: Reservations = try await reserve(upTo: batch)
                let tasks: LedgerTasks = reservations.tasks
                batch = tasks.records.count < batch ? 1 : min(2 * batch, Self.maximumBatchSize)
                for (id, record) in tasks.records.sorted(by: {
                    ($0.value.wakeTime ?? tasks.now, $0.key) < ($1.value.wakeTime ?? tasks.now, $1.key)
                }) {
                    let work: @Sendable () async throws -> Void = makeWork(for: id, record, at: tasks.now)
                    group.addTask { [self] in
                        do { try await work() } catch { failure.error.withLock { $0 = $0 ?? error } }
                        dispatchRequests.emit(())
                    }
                }
                return delay(after: reservations)
            } onFailure: { error, _ in
                guard isTransient(error) else { throw error }
                heartbeatRequests.emit(())
            }
            if let error = failure.error.withLock(\.self) { throw error }
        }
        try Task.checkCancellation()
    }

    /// A box that carries an error out of a child task without cancelling its siblings.
    final class ErrorBox: Sendable {
        let error: Mutex<(any Error)?> = Mutex(nil)
    }

    /// Reserves due tasks for this worker.
    ///
    /// If there are other workers, it uses small batches and a delay that grows with its load, to spread the runs.
    private func reserve(upTo batch: Int) async throws -> Reservations {
        let hasPeers: Bool = view.dispatchState.workers.count > 1
        if hasPeers {
            let load: Int = min(runCount.load(ordering: .relaxed), 8)
            try await runtime.sleep(for: .milliseconds(2) * (Double(load) + runtime.randomFraction()))
        }
        let dispatchState: LedgerView.DispatchState = view.dispatchState
        let asked: ContinuousClock.Instant = runtime.now()
        let free: Int = (configuration.maximumConcurrentRuns ?? .max) - runCount.load(ordering: .relaxed)
        let request: ReservationRequest = ReservationRequest(
            count: min(free, hasPeers ? batch : Self.maximumBatchSize),
            duration: configuration.lockTTL,
            excluded: dispatchState.excludedTaskIDs,
            counter: dispatchState.counter,
            latestTime: min(
                UnixTime(milliseconds: (runtime.wallTime() + configuration.clockTolerance).milliseconds),
                dispatchState.startDeadline
            )
        )
        let reservations: Reservations = try await storage.reserve(request, in: name)
        view.observe(reservations.tasks.now, asked: asked, answered: runtime.now())
        return reservations
    }

    private func delay(after reservations: Reservations) -> Duration {
        // Each heartbeat wakes the dispatcher too.
        guard let next = reservations.next else { return .seconds(3_600) }
        let tasks: LedgerTasks = reservations.tasks
        // A due task that was not reserved has just become due, is locked, or is blocked for a reason that the next
        // heartbeat finds. Waiting for as long as it is overdue doubles the interval between requests.
        if next <= tasks.now, tasks.records.isEmpty {
            return min(max(tasks.now - next, .milliseconds(1)), .milliseconds(100))
        }
        let delay: Duration = view.delay(until: next, from: runtime.now())
        // A task that another worker has reserved can be due again sooner, and that worker may then be full or gone.
        return delay <= configuration.lockTTL ? min(delay, .seconds(1)) : delay
    }

    private func makeWork(for id: String, _ record: TaskRecord, at now: UnixTime) -> @Sendable () async throws -> Void {
        if record.undeliveredSuccesses != nil {
            return { [self] in
                do { try await deliverSuccesses(of: id) } catch let error where isTransient(error) {
                    // The reservation expires, and the delivery is then repeated.
                }
            }
        }
        guard let task = task(named: record.name), record.accepts(revision: task.revision, line: task.source?.digest),
            let timetable = try? timetables.timetable(of: id, record)
        else {
            // The worker's or the ledger's tasks have changed since the last reconciliation.
            view.update { state in
                state.excludedTaskIDs.insert(id)
                state.version = nil
            }
            heartbeatRequests.emit(())
            return { await self.endReservation(of: id) }
        }
        let start: (time: UnixTime, slot: Int?)? = record.earliestStart(by: timetable)
        guard let start, start.time <= now else {
            // Unless the task is needed sooner, the reservation stays, and its expiry schedules the next check.
            let isNeededSooner: Bool = !record.isRunning || start.map { $0.time < now + configuration.lockTTL } == true
            return { try await self.checkForLostRuns(id, record, endsReservation: isNeededSooner) }
        }
        runCount.add(1, ordering: .relaxed)
        return { [self] in
            defer { runCount.subtract(1, ordering: .relaxed) }
            try await self.start(task, id, slot: start.slot, floor: record.tokens[start.slot ?? -1])
        }
    }

    /// Waits for the locks of other workers' runs, because only a free lock shows that a run's worker has died.
    private func checkForLostRuns(_ id: String, _ record: TaskRecord, endsReservation: Bool) async throws {
        if endsReservation { await endReservation(of: id, postponesCheck: true) }
        try await withThrowingDiscardingTaskGroup { group in
            for holder in record.open.compactMap(\.holder) where !view.isOwn(holder.attemptIdentifier) {
                group.addTask {
                    try await self.detectLostRun(for: holder, of: id, waiting: .atMost(self.configuration.lockTTL))
                }
            }
        }
    }

    /// Releases a task's reservation for other workers; if this fails, the reservation expires.
    func endReservation(of id: String, postponesCheck: Bool = false) async {
        _ = try? await decide(about: id) { [configuration] record, now, _ in
            record.endsReservation = true
            if postponesCheck { record.checkTime = now + configuration.lockTTL }
        }
    }
}
