// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// A task as the ledger has it, for people.
public struct TaskStatus: Hashable, Sendable {
    /// What it is called.
    public let name: String
    /// When it is due, as far as its code says.
    public let schedule: Schedule
    /// The number of its definition; nil if its code gives none.
    public let revision: Int?
    /// When it runs next, if nothing is in the way; nil if it is paused, or never due again.
    ///
    /// A time that is past has no run yet: no worker could start it, or it waits for the end of another run.
    public let next: Date?
    /// Up to when all times of its schedule are done with.
    ///
    /// That is far ahead if the clock of the ledger once was; ``ScheduleLedger/forget(_:in:)`` has the task go on.
    public let doneThrough: Date
    /// Since when it is paused; nil if it is not.
    public let pausedSince: Date?
    /// Why it is paused.
    public let pauseNote: String?
    /// The attempts under way.
    public let running: [RunRecord]
    /// The attempts that wait for their time, or for the end of another.
    public let waiting: [RunRecord]
    /// How many times of the past are to run again, as an operator asked for.
    public let backfillCount: Int
    /// The attempt that ended last.
    public let last: RunRecord?
    /// What the last run that succeeded was scheduled for.
    public let previousSuccess: Date?
    /// How many attempts since then have failed, were lost, lost their lock, or were stopped by a shutdown without a retry.
    public let failuresInARow: Int

    /// As `next`, but not before the end of a retry's backoff, for which the next occurrence may have to wait.
    package var earliestStart: Date? {
        next.map { next in waiting.filter { $0.attempt > 1 }.map(\.due.date).reduce(next, max) }
    }

    package let source: TaskSource?
    /// Whether its crontab line is gone.
    package let isRetired: Bool
    /// The key of its record and its history.
    package let identifier: String
    private let definition: TaskDefinition

    /// Whether a worker has another version of it than the one in effect.
    package func differs(on worker: WorkerStatus) -> Bool {
        guard let entry = worker.offer.tasks[name] else { return false }
        return entry != Offer.Entry(digest: definition.digest, revision: revision, line: source?.digest)
    }

    init(_ identifier: String, _ record: TaskRecord, at now: UnixTime, by timetable: Timetable?) {
        (self.identifier, name, definition) = (identifier, record.name, record.definition)
        (source, isRetired) = (record.source, record.isRetired)
        schedule = record.definition.schedule
        revision = record.revision
        doneThrough = record.cursor.time.date
        pausedSince = record.pause?.since.date
        pauseNote = record.pause?.note
        running = record.open.filter { $0.state == .running }
        waiting = record.open.filter { $0.state == .waiting }
        last = record.last
        previousSuccess = record.previousSuccess?.date
        failuresInARow = record.failuresInARow
        backfillCount = timetable.map { record.backfillCount(by: $0) } ?? 0
        next = timetable.flatMap { record.nextTime(at: now, by: $0) }?.date
    }
}

extension TaskRecord {
    /// When it runs next by its schedule, if nothing is in the way.
    fileprivate func nextTime(at now: UnixTime, by timetable: Timetable) -> UnixTime? {
        guard !isSuspended else { return nil }
        if isFull {
            // It is due some time after the end, which is not known.
            if timetable.countsFromEnd { return nil }
            // What is due until the end is left out.
            let leavesOut = [.skip, .allow].contains(definition.whileRunning.rule)
            if leavesOut, let last = timetable.last(1, after: cursor, dueBy: now).last {
                return timetable.next(after: last).map(timetable.due)
            }
        }
        return timetable.next(after: cursor).map(timetable.due)
    }
}
