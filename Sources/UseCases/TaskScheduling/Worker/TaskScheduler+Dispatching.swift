// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// Reserves the tasks that are due, so that only one worker takes each lock; a backlog makes the batches larger.
extension TaskScheduler {
    private static let largestBatch: Int = 32

    var isFull: Bool { runCount.load(ordering: .relaxed) >= configuration.maximumConcurrentRuns ?? .max }

    /// Starts runs until the worker is drained and they have ended, or one fails permanently.
    func dispatch() async throws {
        let failure: Failure = Failure()
        try await withThrowingDiscardingTaskGroup { group in
            var batch: Int = 1
            try await ChangeWatcher().run(on: dispatchRequests.listen(keepingNewest: 1), runtime) {
                guard !isDraining, failure.error.withLock(\.self) == nil else { return nil }
                guard view.obstacles.isEmpty, !isFull else { return configuration.reportInterval }
                let reservations: Reservations = try await reserve(upTo: batch)
                let tasks: LedgerTasks = reservations.tasks
                batch = tasks.records.count < batch ? 1 : min(2 * batch, Self.largestBatch)
                for (id, record) in tasks.records.sorted(by: {
                    ($0.value.wakeTime ?? tasks.now, $0.key) < ($1.value.wakeTime ?? tasks.now, $1.key)
                }) {
                    let work: @Sendable () async throws -> Void = work(for: id, record, at: tasks.now)
                    group.addTask { [self] in
                        do { try await work() } catch { failure.error.withLock { $0 = $0 ?? error } }
                        dispatchRequests.tell(())
                    }
                }
                return delay(after: reservations)
            } onFailure: { error, _ in
                guard isPassing(error) else { throw error }
                heartbeatRequests.tell(())
            }
            if let error = failure.error.withLock(\.self) { throw error }
        }
        try Task.checkCancellation()
    }

    /// Carries an error out of a child task, without cancelling its siblings.
    final class Failure: Sendable {
        let error: Mutex<(any Error)?> = Mutex(nil)
    }

    /// Beside other workers, it starts with small batches and lets idle workers go first, so that the runs are spread.
    private func reserve(upTo batch: Int) async throws -> Reservations {
        let hasPeers: Bool = view.standing.workers.count > 1
        if hasPeers {
            let load: Int = min(runCount.load(ordering: .relaxed), 8)
            try await runtime.sleep(for: .milliseconds(2) * (Double(load) + runtime.chance()))
        }
        let (standing, asked): (LedgerView.Standing, ContinuousClock.Instant) = (view.standing, runtime.now())
        let free: Int = (configuration.maximumConcurrentRuns ?? .max) - runCount.load(ordering: .relaxed)
        let request: ReservationRequest = ReservationRequest(
            count: min(free, hasPeers ? batch : Self.largestBatch),
            duration: configuration.lockTTL,
            excluded: standing.excluded,
            counter: standing.counter,
            latestTime: min(
                UnixTime(milliseconds: (runtime.wallTime() + configuration.clockTolerance).milliseconds),
                standing.end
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
        // What is due and was not reserved is locked, or the next heartbeat finds the reason.
        if next <= tasks.now, tasks.records.isEmpty, tasks.now - next > .milliseconds(20) { return .milliseconds(100) }
        let delay: Duration = view.delay(until: next, from: runtime.now())
        // A task that another worker has reserved can be due again sooner, and that worker may then be full or gone.
        return delay <= configuration.lockTTL ? min(delay, .seconds(1)) : delay
    }

    private func work(for id: String, _ record: TaskRecord, at now: UnixTime) -> @Sendable () async throws -> Void {
        guard let task = task(named: record.name), record.accepts(revision: task.revision, line: task.source?.digest),
            let timetable = try? timetables.timetable(of: id, by: record.definition)
        else {
            // The tasks of this worker or of the ledger have changed since they were compared.
            view.update { standing in
                standing.excluded.insert(id)
                standing.version = nil
            }
            heartbeatRequests.tell(())
            return { await self.endReservation(of: id) }
        }
        let start: (time: UnixTime, slot: Int?)? = record.earliestStart(by: timetable)
        guard let start, start.time <= now else {
            // Otherwise the reservation itself is the time until the next check.
            let isNeededSooner: Bool = !record.isRunning || start.map { $0.time < now + configuration.lockTTL } == true
            return { try await self.check(id, record, endsReservation: isNeededSooner) }
        }
        runCount.add(1, ordering: .relaxed)
        return { [self] in
            defer { runCount.subtract(1, ordering: .relaxed) }
            try await self.start(task, id, slot: start.slot)
        }
    }

    /// Waits in line for the locks of other workers' runs: only a lock shows that its worker is gone.
    private func check(_ id: String, _ record: TaskRecord, endsReservation: Bool) async throws {
        if endsReservation { await endReservation(of: id, postponesCheck: true) }
        try await withThrowingDiscardingTaskGroup { group in
            for holder in record.open.compactMap(\.holder) where !view.isOwn(holder.attemptIdentifier) {
                group.addTask {
                    try await self.standBy(for: holder, of: id, waiting: .atMost(self.configuration.lockTTL))
                }
            }
        }
    }

    /// Lets other workers have a task; if this fails, the reservation expires.
    func endReservation(of id: String, postponesCheck: Bool = false) async {
        _ = try? await decide(about: id) { [configuration] record, now, _ in
            record.endsReservation = true
            if postponesCheck { record.checkTime = now + configuration.lockTTL }
        }
    }
}
