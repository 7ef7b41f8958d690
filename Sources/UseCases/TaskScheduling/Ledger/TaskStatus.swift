// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// A snapshot of a task's state in the ledger.
public struct TaskStatus: Hashable, Sendable {
    /// The name of the task.
    public let name: String
    /// The schedule in effect.
    public let schedule: Schedule
    /// The revision of the definition, or `nil` if it has none.
    public let revision: Int?
    /// The next due time, or `nil` if the task is paused, is never due again, or awaits the end of a fixed-delay run.
    ///
    /// A past date means that no worker could start the occurrence, or that it is waiting for another run to end.
    public let next: Date?
    /// The time through which all occurrences have been handled.
    ///
    /// It is far in the future if the ledger's clock once was; ``ScheduleLedger/forget(_:in:)`` resets it.
    public let doneThrough: Date
    /// The start of the current pause, or `nil` if the task is not paused.
    public let pausedSince: Date?
    /// The note given when the task was paused.
    public let pauseNote: String?
    /// The attempts in progress.
    public let running: [RunRecord]
    /// The attempts that wait for their time, or for the end of another.
    public let waiting: [RunRecord]
    /// The number of occurrences left to backfill.
    public let backfillCount: Int
    /// The attempt that ended last.
    public let last: RunRecord?
    /// The scheduled time of the last successful run.
    public let previousSuccess: Date?
    /// The number of unsuccessful attempts since the last success.
    ///
    /// It counts attempts that failed, were lost, lost their lock, or were stopped by a shutdown without a retry.
    public let failuresInARow: Int

    /// The next due time, delayed until the end of any retry backoff that the next occurrence may have to wait for.
    package var earliestStart: Date? {
        next.map { next in waiting.filter { $0.attempt > 1 }.map(\.due.date).reduce(next, max) }
    }

    package let source: TaskSource?
    /// Whether the task's crontab line has been removed.
    package let isRetired: Bool
    /// The permanent ID of the task, which is the key of its record and its history.
    package let identifier: String
    /// Whether the whole scheduler is paused, and whether the task has a pause of its own.
    package let isSchedulerPaused: Bool
    package let hasOwnPause: Bool
    /// The worker that is the home of the task's crontab, if it has one.
    package var home: String?
    private let definition: TaskDefinition

    /// Returns whether a worker has a version of the task other than the one in effect.
    package func differs(on worker: WorkerStatus) -> Bool {
        guard let entry = worker.offer.tasks[name] else { return false }
        return entry != Offer.Entry(digest: definition.digest, revision: revision, line: source?.digest)
    }

    /// The task that this one runs after.
    package var predecessor: String? { definition.predecessor }

    /// Returns whether a worker's crontabs lack the task's line, although they could all be read.
    package func isRemoved(on worker: WorkerStatus) -> Bool {
        guard let source, source.host == nil, !isRetired, worker.offer.hasCrontabs == true else { return false }
        return worker.offer.tasks[name] == nil && !worker.offer.mayHaveInUnreadFile(source)
    }

    init(_ identifier: String, _ record: TaskRecord, at now: UnixTime, by timetable: Timetable?) {
        self.identifier = identifier
        name = record.name
        definition = record.definition
        source = record.source
        isRetired = record.isRetired
        schedule = record.definition.schedule
        revision = record.revision
        doneThrough = record.cursor.time.date
        pausedSince = record.pause?.since.date
        isSchedulerPaused = record.schedulerPause != nil
        hasOwnPause = record.ownPause != nil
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
    /// Returns the due time of the next scheduled occurrence that is expected to run.
    fileprivate func nextTime(at now: UnixTime, by timetable: Timetable) -> UnixTime? {
        guard !isSuspended else { return nil }
        if isAtConcurrencyLimit {
            // A fixed delay counts from the end of the current run, which is not known yet.
            if timetable.isFixedDelay { return nil }
            // Under these policies, the occurrences that became due during the current run will be skipped.
            let skipsOverlaps = [.skip, .allow].contains(definition.whileRunning.rule)
            if skipsOverlaps, let last = timetable.last(1, after: cursor, dueBy: now).last {
                return timetable.next(after: last).map(timetable.due)
            }
        }
        return timetable.next(after: cursor).map(timetable.due)
    }
}
