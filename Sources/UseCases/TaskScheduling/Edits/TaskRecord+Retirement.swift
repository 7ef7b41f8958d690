// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A task whose line is gone is retired, which is a pause, so that all versions respect it.
///
/// A ledger changes one record at a time, so a rename has three steps, which any client can repeat: the old record names its
/// successor, the successor copies it, and the old record notes the completion.
extension TaskRecord {
    struct Successor: Hashable, Sendable, Codable {
        let name: String
        /// Whether the pause and the history carry over, besides the position in the schedule.
        let isSameJob: Bool
        /// True if the successor exists already, and keeps its own definition and position in the schedule.
        var isMerge: Bool?
    }

    struct Retirement: Hashable, Sendable, Codable {
        let time: UnixTime
        var successor: Successor?
        /// The waiting runs, until the successor has them; nil once the rename is complete.
        var pendingRuns: [RunRecord]?
    }

    static let retirementNote: String = "no longer in the crontab"

    var isRetired: Bool { retirement != nil || pause?.note == Self.retirementNote }
    var isRunning: Bool { open.contains { $0.state == .running } }
    /// The name that the same job has after an edit.
    var currentName: String? { retirement?.successor.flatMap { $0.isSameJob ? $0.name : nil } }
    /// The names that its line had before, which have the earlier history; oldest first.
    var formerNames: [String] { (renameTimes ?? [:]).sorted { ($0.value, $0.key) < ($1.value, $1.key) }.map(\.key) }
    var operatorPause: Pause? { pause?.note == Self.retirementNote ? nil : pause }

    /// Includes a run that a rename is passing to the successor.
    func unfinishedRun(_ identifier: String) -> RunRecord? {
        (open + (retirement?.pendingRuns ?? [])).first { $0.occurrence.identifier == identifier }
    }

    mutating func retire(for successor: Successor? = nil, at now: UnixTime) {
        guard !isRetired, successor == nil || !isRunning else { return }
        retirement = Retirement(
            time: now,
            successor: successor,
            pendingRuns: successor.map { _ in exchange(&open, with: []) }
        )
        pause = pause ?? Pause(since: now, note: Self.retirementNote)
    }

    /// Keeps a successor that may be another job from running what was due before it existed.
    mutating func discardDue(until time: UnixTime, at now: UnixTime, by timetable: Timetable) {
        guard !isRetired, !isRunning else { return }
        let reason: Omission.Reason = pause == nil ? .missed : .paused
        for run in open { giveUp(run, because: reason, at: now) }
        leaveOutDue(because: reason, at: min(time, now), by: timetable)
    }

    mutating func completeRename(_ begun: Retirement?) {
        guard retirement == begun, let begun, begun.pendingRuns != nil else { return }
        retirement?.pendingRuns = nil
        guard currentName != nil else { return }
        // These have moved with the line, so another line that takes this name must not inherit them.
        pause = Pause(since: begun.time, note: Self.retirementNote)
        (backfills, renameTimes, failuresInARow) = ([], nil, 0)
    }

    /// Ends the retirement, and skips what was due before the line returned; a successor may have run it until now.
    mutating func reinstate(loaded: UnixTime?, at now: UnixTime, by timetable: Timetable) {
        guard isRetired, retirement?.pendingRuns == nil else { return }
        let wasRemoved: Bool = retirement != nil && retirement?.successor == nil
        let end: UnixTime = wasRemoved ? min(loaded ?? now, now) : now
        if !wasRemoved { lastStarted = nil }
        for run in open where isHeldBack(run) && run.due <= end { giveUp(run, because: .superseded, at: now) }
        (pause, retirement) = (operatorPause, nil)
        supersede(through: end, by: timetable)
    }

    /// Skips what was due while a line was gone, if it returned before it could be retired.
    mutating func skipAbsence(from start: UnixTime, until end: UnixTime, by timetable: Timetable) {
        // Another worker may be about to start the latest occurrence.
        let end: UnixTime = end - .seconds(1)
        guard pause == nil, !isFull, let last = timetable.last(1, after: cursor, dueBy: end).last, last.time > start
        else { return }
        leaveOutDue(because: .superseded, at: end, by: timetable)
    }
}
