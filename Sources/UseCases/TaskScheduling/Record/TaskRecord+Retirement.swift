// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The retirement of tasks whose crontab line was removed.
///
/// A retired task keeps its cursor, pause and history until it is purged, so that restoring the line repeats no run.
extension TaskRecord {
    /// Retires the task, and records its unstarted occurrences as skipped.
    ///
    /// Running attempts continue; nothing that was requested waits for the line's return.
    ///
    /// - Parameter removal: The time at which the line was removed; occurrences due by then count as missed.
    mutating func retire(in version: Int, removal: UnixTime, at now: UnixTime, by timetable: Timetable?) {
        let reason: Omission.Reason = pause != nil ? .paused : isAtConcurrencyLimit ? .overlap : .missed
        retirement = Retirement(time: now, version: version)
        for run in open where isBlockedBySuspension(run) {
            dropWaitingRun(run, because: run.canBeOmitted ? reason : .superseded, at: now)
        }
        dropRequestedRuns(at: now, by: timetable)
        guard let timetable else { return }
        omitDueOccurrences(because: reason, at: removal, by: timetable)
        supersede(through: now, by: timetable)
    }

    /// Ends the retirement, and skips the occurrences that were due before a worker offered the line again.
    mutating func restore(to schedule: Schedule, offered: UnixTime, at now: UnixTime, by timetable: Timetable?) {
        guard let endedRetirement = retirement else { return }
        for run in open where isBlockedBySuspension(run) { dropWaitingRun(run, because: .superseded, at: now) }
        retirement = nil
        let start: UnixTime = min(max(offered, endedRetirement.time), now)
        guard let timetable else { return }
        if !endedRetirement.isForgotten { supersede(through: start, by: timetable) }
        moveCursor(to: start, zone: definition.schedule.timeZone, timetable)
        if schedule == definition.schedule { skip(through: min(settled, now), at: now, by: timetable) }
    }

    /// Drops everything but the names, the definition and the cursor.
    mutating func forget(in version: Int, at now: UnixTime) {
        // A cursor this far ahead comes from a wrong clock, and would keep the task from running until that time.
        if cursor.time - now > .seconds(86_400) { cursor = SchedulePosition(time: now) }
        retirement = Retirement(time: now, version: version, isForgotten: true)
        open = []
        tokens = [:]
        ownPause = nil
        undeliveredSuccesses = nil
        backfills = []
        incidents = []
        last = nil
        previousSuccess = nil
        failuresInARow = 0
        wakeTime = nil
    }

    /// Returns whether the task was retired and last ran before a time, and is neither paused nor running.
    func isPurgeable(before time: UnixTime) -> Bool {
        retirement.map { max($0.time, last?.endTime ?? $0.time) < time } == true && ownPause == nil && !isRunning
    }

    /// Skips everything that may have run since the backup from which the ledger was restored.
    ///
    /// - Returns: The number of skipped runs.
    @discardableResult
    mutating func skipAfterRestore(at now: UnixTime, by timetable: Timetable) -> Int {
        var count: Int = backfillCount(by: timetable)
        backfills = []
        undeliveredSuccesses = nil
        settled = now
        retirement?.time = now
        for index in open.indices where open[index].due <= now { open[index].isOnlyAttempt = true }
        for run in open where run.due <= now {
            end(run, as: .interrupted(reason: Omission.Reason.restored.detail), at: now)
            count += 1
        }
        omitDueOccurrences(because: .restored, at: now, by: timetable)
        for case .omission(let omission) in news where !isSuspended { count += omission.count }
        return count
    }

    /// Skips the occurrences that were due while another ledger could still start them.
    mutating func skipAfterTakeover(through end: UnixTime, by timetable: Timetable) {
        for run in open where run.canBeOmitted && run.due <= end { dropWaitingRun(run, because: .restored, at: end) }
        if !isSuspended, cursor.time < end { omitDueOccurrences(because: .restored, at: end, by: timetable) }
    }
}
