// SPDX-License-Identifier: Apache-2.0

import Redlock

/// When a new, restored or changed schedule of a crontab line takes effect.
struct ScheduleStart: Sendable {
    /// The occurrences between the two times are recorded as skipped.
    let loaded: UnixTime
    let effective: UnixTime

    /// Also skips the occurrences up to a time, such as that of a `forget`.
    ///
    /// A time long after `now` is from a clock that has been set back since.
    func skipping(through end: UnixTime?, at now: UnixTime) -> ScheduleStart {
        guard let end, end - now < .seconds(60) else { return self }
        return ScheduleStart(loaded: loaded, effective: max(effective, min(end, now)))
    }
}

/// Decides which of the occurrences that were due during a rollout still run.
struct ScheduleStarts {
    /// The last run of a line that this worker lacks.
    private struct OldRun {
        let line: LineMatching.Line
        let end: UnixTime
        /// Whether no task continues the line, so that any new line may do its work.
        let isReplaced: Bool
    }

    private let heartbeat: Heartbeat
    /// Newest first.
    private let oldRuns: [OldRun]
    /// The last occurrence that each of this worker's lines ran on a previous schedule, newest first.
    private let rescheduled: [(line: LineMatching.Line, time: UnixTime)]

    init(_ heartbeat: Heartbeat, _ rollout: CrontabRollout) {
        self.heartbeat = heartbeat
        let own: Set<String> = Set(heartbeat.tasks.map(\.name))
        oldRuns = heartbeat.records.compactMap { name, record in
            guard !heartbeat.pending.since.isEmpty, !own.contains(name),
                let end = record.isRunning ? heartbeat.workers.now : record.last?.endTime
            else { return nil }
            return OldRun(
                line: LineMatching.Line(name, record.definition, record.source),
                end: end,
                isReplaced: Crontab.isDerived(name) && record.currentName == nil && !rollout.continued.contains(name)
            )
        }.sorted { $0.end > $1.end }
        rescheduled = heartbeat.tasks.compactMap { task in
            guard !heartbeat.pending.since.isEmpty, let record = heartbeat.records[task.name],
                let time = record.definition.schedule == task.definition.schedule
                    ? record.previousScheduleRun : record.lastTaken
            else { return nil }
            return (LineMatching.Line(task.name, task.definition, task.source), time)
        }.sorted { $0.time > $1.time }
    }

    /// Nil if the schedule applies from its registration, or is in effect already.
    func start(of task: ScheduledTask) -> ScheduleStart? {
        guard let start = startAfterRemovedLines(of: task) else { return nil }
        // The task may have taken a time slot from a variant of its command; a common program alone is no evidence.
        let line = LineMatching.Line(task.name, task.definition, task.source)
        let taken: UnixTime? = LineMatching.first(of: rescheduled) { line.isVariant(of: $0.line) }?.time
        return ScheduleStart(loaded: start.loaded, effective: max(start.effective, taken ?? start.effective))
            .skipping(through: heartbeat.workers.lastForget, at: heartbeat.workers.now)
            .skipping(through: heartbeat.pending.context?.skipsThrough, at: heartbeat.workers.now)
    }

    private func startAfterRemovedLines(of task: ScheduledTask) -> ScheduleStart? {
        guard let loaded = task.scheduledSince, let first = heartbeat.pending.since[task.name] else { return nil }
        let (record, now): (TaskRecord?, UnixTime) = (heartbeat.records[task.name], heartbeat.workers.now)
        guard heartbeat.pending.delayed.contains(task.name) else {
            // No rollout has delayed it, though an outage of the ledger may have.
            let time: UnixTime = record == nil ? first : mayHaveRun(task, since: loaded) ? now : loaded
            return ScheduleStart(loaded: time, effective: time)
        }
        guard !task.timetable.countsFromEnd else { return ScheduleStart(loaded: now, effective: now) }
        guard !mayHaveRun(task, since: first) else { return ScheduleStart(loaded: first, effective: now) }
        // A rollout is no outage, so the occurrences beyond the catch-up count are not reported as missed.
        let due: [SchedulePosition] = task.timetable.last(
            task.definition.catchUp.count,
            after: task.timetable.place(at: first),
            dueBy: now
        )
        return ScheduleStart(loaded: first, effective: due.first.map { $0.time - .milliseconds(1) } ?? first)
    }

    /// Whether an old line may have done the work of the task.
    private func mayHaveRun(_ task: ScheduledTask, since time: UnixTime) -> Bool {
        let line = LineMatching.Line(task.name, task.definition, task.source)
        let isNew: Bool = heartbeat.records[task.name]?.isRetired ?? true
        return LineMatching.first(of: oldRuns) { isNew && $0.isReplaced || line.mayShareWork(with: $0.line) }
            .map { $0.end > time } ?? false
    }
}
