// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The new, restored and changed schedules of a worker's crontabs that are not yet in effect in the ledger.
struct PendingSchedules: Sendable {
    /// Since when each has been pending; heartbeats include these times, because any worker may complete the rollout.
    private(set) var since: [String: UnixTime] = [:]
    /// Those that the previous heartbeat did not put into effect, or that another worker loaded earlier.
    private(set) var delayed: Set<String> = []
    /// The tasks whose record this worker has seen, and those of them whose record is now deleted.
    private var recorded: Set<String> = []
    private var forgotten: Set<String> = []
    /// Nil until the time of the last `forget` has been read.
    var context: WorkerReport.LoadContext?
    private var time: UnixTime
    private var latency: Duration = .zero
    /// When the ledger answered the heartbeat; a `forget` that the answer shows can be that late.
    private var replyTime: UnixTime { time + latency }

    init(_ tasks: [ScheduledTask], _ records: [String: TaskRecord], after previous: Self?, at now: UnixTime) {
        time = now
        context = previous?.context
        if previous?.since.isEmpty == true { context?.clockStep = 0 }
        for task in tasks {
            let record: TaskRecord? = records[task.name]
            if record != nil || previous?.recorded.contains(task.name) == true {
                recorded.insert(task.name)
                if record == nil { forgotten.insert(task.name) }
            }
            guard let loaded = task.scheduledSince,
                record?.isRetired == true || record?.definition.schedule != task.definition.schedule
            else { continue }
            if previous.map({ $0.time < loaded }) ?? true, loaded <= now {
                since[task.name] = loaded
            } else if let known = previous?.since[task.name] {
                since[task.name] = known
                delayed.insert(task.name)
            } else {
                // The line may have run since its load, under a record that is now deleted.
                since[task.name] = now
            }
        }
    }

    /// Follows a step of the ledger's clock.
    func shifted(by step: Duration) -> Self {
        var shifted: Self = self
        shifted.time = time + step
        shifted.since = since.mapValues { $0 + step }
        // A clock that is set back has shown these times before, perhaps before the load.
        shifted.context?.skipsThrough =
            step < ClockSteps.noise.lowerBound ? replyTime + step : context?.skipsThrough.map { $0 + step }
        shifted.context?.clockStep += step.milliseconds
        return shifted
    }

    /// Compares the stored time of the last `forget` with that of the previous read.
    mutating func noteForget(_ stored: UnixTime?, latency: Duration) {
        self.latency = latency
        var updated: WorkerReport.LoadContext = context ?? WorkerReport.LoadContext(lastForget: stored)
        if stored != nil, stored != updated.lastForget { updated.skipsThrough = replyTime }
        updated.lastForget = stored
        context = updated
    }

    /// Takes over the earlier loads of other workers, so that they still count if those workers stop or lose the ledger.
    mutating func adoptLoads(
        of tasks: [ScheduledTask],
        from workers: [WorkerReport],
        _ steps: ClockSteps,
        tolerance: Duration
    ) {
        // A forgotten task may have run since a load that is still announced, and older releases do not store when they forget.
        for task in tasks where since[task.name] != nil && !forgotten.contains(task.name) {
            let announcement: WorkerReport.Definition = task.announcement
            for worker in workers where announcement.matches(worker.definitions[task.name]) {
                adoptLoad(of: task.name, from: worker, steps.correction(of: worker), tolerance)
            }
        }
    }

    private mutating func adoptLoad(
        of task: String,
        from worker: WorkerReport,
        _ correction: Duration,
        _ tolerance: Duration
    ) {
        guard let definition = worker.definitions[task], let announced = definition.pendingSince,
            let own = since[task], announced + correction < own
        else { return }
        since[task] = announced + correction
        delayed.insert(task)
        if let limit = limit(ofLoadFrom: worker, definition.loadContext, correction, tolerance) {
            context?.skip(through: limit)
        }
    }

    /// The time through which occurrences are skipped, and recorded as such, after another worker's load is adopted.
    private func limit(
        ofLoadFrom worker: WorkerReport,
        _ other: WorkerReport.LoadContext?,
        _ correction: Duration,
        _ tolerance: Duration
    ) -> UnixTime? {
        // The ledger's clock may have been behind at that heartbeat, and corrected since without this worker seeing it.
        let isSetBack: Bool = .milliseconds(other?.clockStep ?? 0) < ClockSteps.noise.lowerBound
        if correction == .zero, isSetBack || .milliseconds(worker.clockOffset) > tolerance { return time }
        guard let other else { return nil }
        // That worker has not seen the last forget, which therefore followed its load.
        if let stored = context?.lastForget, stored != other.lastForget { return replyTime }
        return other.skipsThrough.map { $0 + correction }
    }

    /// A worker that may have loaded the task before an occurrence, and has not announced that yet, as after a ledger outage.
    func workerWithUnknownLoad(of task: ScheduledTask, among others: [WorkerReport]) -> WorkerReport? {
        guard let first = since[task.name], !task.timetable.countsFromEnd else { return nil }
        return others.first { other in
            guard let seen = other.seen, !task.announcement.matches(other.definitions[task.name]) else { return false }
            return task.timetable.next(after: task.timetable.place(at: seen)).map { $0.time <= min(first, time) }
                ?? false
        }
    }
}
