// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The current state of a task in the ledger.
///
/// Every event of the task is a change to this value, which the ledger commits atomically with the resulting run
/// history entries.
///
/// The methods read no clock and perform no I/O. They are idempotent, so a call can be repeated after a response from
/// the ledger was lost.
package struct TaskRecord: Hashable, Sendable, Codable {
    /// A period during which only triggered runs start.
    struct Pause: Hashable, Sendable, Codable {
        var since: UnixTime
        var note: String?
    }

    /// A range of past occurrences that are rerun in order while nothing else is due.
    struct Backfill: Hashable, Sendable, Codable {
        var key: String
        /// The last occurrence that was queued, or the position before the first.
        var position: SchedulePosition
        var end: UnixTime
        /// The minimum interval between starts, in milliseconds.
        var pace: Int64
        var nextStart: UnixTime
        /// The number of occurrences queued so far.
        var count = 0
    }

    /// The removal of a task, because its crontab line was deleted or an operator called `forget`.
    struct Retirement: Hashable, Sendable, Codable {
        var time: UnixTime
        /// The version of the scheduler's state in which the task was retired.
        var version: Int
        var isForgotten: Bool = false
    }

    /// The version of the stored format, raised whenever older releases would misread or drop new fields.
    var version: Int = Self.currentVersion
    static let currentVersion: Int = 3
    /// The current name, which a crontab edit can change; the record's key is the task's permanent ID.
    package var name: String
    /// The previous names of the task, oldest first.
    package var formerNames: [String] = []
    /// The seed of the jitter and of `H` and `~`, if it is not the task's ID.
    var seed: String?
    package var definition: TaskDefinition
    /// The revision of the definition, or nil if a definition takes effect once all workers have it.
    package var revision: Int?
    /// The time at which an operator asked to adopt the live workers' definition, or nil if no request is pending.
    var adoptionWish: UnixTime?
    /// The position up to which all occurrences have been queued, run or skipped.
    ///
    /// It prevents occurrences from running again after their history is purged.
    var cursor: SchedulePosition
    /// The running and waiting attempts, in the order in which they were queued.
    package var open: [RunRecord] = []
    /// The lowest fencing token that may start an attempt, by slot; the key -1 is for a task without slots.
    ///
    /// Each lock grant can therefore start one attempt, and a stale grant none.
    var tokens: [Int: FencingToken] = [:]
    /// The pause of this task alone.
    var ownPause: Pause?
    /// A copy of the scheduler's pause, so that an update of this record alone observes it.
    var schedulerPause: Pause?
    /// Whether another task ran after this one when the last attempt started.
    var isFollowed: Bool?
    /// The successes that the tasks which run after this one have yet to receive.
    var undeliveredSuccesses: [Occurrence]?
    var backfills: [Backfill] = []
    /// The attempt that ended last.
    var last: RunRecord?
    /// The scheduled time of the last successful run.
    var previousSuccess: UnixTime?
    /// The number of unsuccessful attempts since the last success.
    var failuresInARow = 0

    /// The crontab line that defines the task, or nil for a task that is defined in code.
    var source: TaskSource?
    var retirement: Retirement?
    package var incidents: [ScheduleIncident] = []
    /// The version of the scheduler's state in which the task was added, renamed or restored.
    var arrival: Int = 0
    /// The time at which the definition took effect, or a pause ended without catch-up.
    ///
    /// A schedule change never applies from an earlier time.
    var settled: UnixTime
    /// The time at which a worker should check the locks of the running attempts.
    var checkTime: UnixTime?
    /// The time at which the task next needs a worker.
    ///
    /// Ledgers index this time. A reservation postpones it only in the index.
    var wakeTime: UnixTime?
    /// Whether the ledger must write the record even if it is unchanged, to end its reservation; not stored.
    var endsReservation: Bool = false
    /// The run history entries added since the record was read, which are not stored in the record itself.
    package var news: [AccountEntry] = []

    private enum CodingKeys: String, CodingKey {
        case name, formerNames, seed, definition, revision, adoptionWish, cursor, open, tokens, backfills, version
        case last, previousSuccess, failuresInARow, source, retirement, incidents, arrival, settled, checkTime, wakeTime
        case schedulerPause, isFollowed, undeliveredSuccesses
        case ownPause = "pause"
    }

    /// Creates the record of a new task, for which no past occurrence is due.
    init(_ definition: TaskDefinition, revision: Int?, at now: UnixTime, by timetable: Timetable) {
        self.definition = definition
        self.revision = revision
        name = timetable.task
        settled = now
        cursor = timetable.position(at: now)
        omitOneOffOccurrence(ifBefore: now, by: timetable)
        wakeTime = nextStart(by: timetable)
    }

    /// Opens incidents for newly missed occurrences and recomputes `wakeTime`, as the last step of an update.
    ///
    /// - Parameter timetable: Nil if this host cannot evaluate the schedule; another worker then does so.
    mutating func completeUpdate(at now: UnixTime, by timetable: Timetable?) {
        if let timetable { recordMisses(among: news, at: now, by: timetable) }
        if !isRunning { checkTime = nil }
        let start: UnixTime? = isRetired ? nil : timetable == nil ? now : timetable.flatMap(nextStart)
        wakeTime = [start, isRunning ? checkTime ?? now : nil, undeliveredSuccesses.map { _ in now }].compactMap(\.self)
            .min()
    }

    /// The record as it is stored, without the transient fields of the current update.
    var stored: TaskRecord {
        var record: TaskRecord = self
        record.news = []
        record.endsReservation = false
        return record
    }
}

// MARK: - Startable attempts

extension TaskRecord {
    package var isRetired: Bool { retirement != nil }
    var isRunning: Bool { open.contains { $0.state == .running } }
    /// The pause in effect.
    var pause: Pause? { ownPause ?? schedulerPause }
    /// Whether the task is paused or retired, so that no scheduled occurrence starts.
    var isSuspended: Bool { pause != nil || isRetired }

    /// Whether every concurrency slot is occupied.
    var isAtConcurrencyLimit: Bool { open.count(where: occupiesSlot) >= definition.whileRunning.maximumConcurrentRuns }

    /// Returns the earliest time at which a worker can start an attempt, or nil if there is nothing to start.
    ///
    /// It ignores runs whose workers have died, because only the lock reveals those.
    func nextStart(by timetable: Timetable) -> UnixTime? { earliestStart(by: timetable)?.time }

    /// Returns the earliest start time, and the slot to lock for it; the slot is nil for a task without slots.
    func earliestStart(by timetable: Timetable) -> (time: UnixTime, slot: Int?)? {
        var starts = startableRuns().map { (time: open[$0.index].due, slot: $0.slot) }
        if !isAtConcurrencyLimit, !isSuspended {
            if let next = timetable.next(after: cursor) { starts.append((timetable.due(next), freeSlot)) }
            if hasRoomForBackfill {
                starts += backfills.filter { $0.next(by: timetable) != nil }.map { ($0.nextStart, freeSlot) }
            }
        }
        return starts.min { $0.time < $1.time }
    }

    /// Returns the waiting attempts that can start once they are due, each with its slot.
    func startableRuns() -> [(index: Int, slot: Int?)] {
        let running = open.filter { $0.state == .running }
        let isAtLimit = isAtConcurrencyLimit
        let freeSlot = self.freeSlot
        return open.indices.compactMap { index in
            let run = open[index]
            guard run.state == .waiting, !isBlockedBySuspension(run) else { return nil }
            if run.attempt == 1 { return isAtLimit ? nil : (index, freeSlot) }
            // A retry waits if a lowered concurrency limit or a triggered run leaves it no free slot.
            let mustWait =
                running.count >= definition.whileRunning.maximumConcurrentRuns
                || running.contains { $0.slot == run.slot }
            return mustWait ? nil : (index, run.slot)
        }
    }

    /// The slot for the next occurrence, or nil if the task runs one occurrence at a time.
    private var freeSlot: Int? {
        let limit = definition.whileRunning.maximumConcurrentRuns
        guard limit > 1 else { return nil }
        let taken = Set(open.filter(occupiesSlot).map(\.slot))
        return (0..<limit).first { !taken.contains($0) }
    }

    /// Returns whether an attempt counts towards the concurrency limit, because it is running or awaits a retry.
    private func occupiesSlot(_ run: RunRecord) -> Bool {
        if run.state == .running { return true }
        // A backfill that awaits a retry must not block an occurrence that is due now.
        guard run.attempt > 1, run.occurrence.origin != .backfill else { return false }
        return !isBlockedBySuspension(run) && definition.whileRunning.rule != .cancelOther
    }

    /// Whether a backfill occurrence may be queued, which requires that nothing waits and no other backfill runs.
    var hasRoomForBackfill: Bool { open.allSatisfy { $0.state == .running && $0.occurrence.origin != .backfill } }

    /// Returns whether an attempt must wait because the task is retired, or is paused and was not triggered.
    func isBlockedBySuspension(_ run: RunRecord) -> Bool {
        run.state == .waiting && (isRetired || pause != nil && run.occurrence.origin != .trigger)
    }

    func unfinishedRun(_ identifier: String) -> RunRecord? { open.first { $0.occurrence.identifier == identifier } }

    /// Returns the time at which a newer occurrence cancels a run under `cancelOther`, or nil if none will.
    func preemptionTime(of run: Occurrence, by timetable: Timetable) -> UnixTime? {
        // A backfill run is never cancelled for a newer occurrence, because the backfill would not repeat it.
        guard definition.whileRunning.rule == .cancelOther, run.origin != .backfill else { return nil }
        let newer: [RunRecord] = open.filter { waiting in
            waiting.state == .waiting && !isBlockedBySuspension(waiting) && waiting.occurrence.origin != .backfill
                && waiting.occurrence.time > run.time
        }
        var times: [UnixTime] = newer.map(\.due)
        if !isSuspended, let next = timetable.next(after: cursor) { times.append(timetable.due(next)) }
        return times.min()
    }
}

extension TaskRecord.Backfill {
    /// Returns the next occurrence to rerun, or nil if the backfill is complete.
    func next(by timetable: Timetable) -> SchedulePosition? {
        // A fixed-delay schedule has no past occurrences to rerun.
        guard !timetable.isFixedDelay, let next = timetable.next(after: position), next.time <= end else { return nil }
        return next
    }
}

// MARK: - Due occurrences

extension TaskRecord {
    /// Advances the cursor to an occurrence, queueing some of the occurrences that it passes and skipping the rest.
    ///
    /// - Parameters:
    ///   - last: The new position of the cursor.
    ///   - kept: The occurrences to queue, which must be a contiguous prefix or suffix of those passed.
    ///   - reason: The reason to record for the skipped occurrences.
    mutating func advanceCursor(
        through last: SchedulePosition,
        keeping kept: [SchedulePosition] = [],
        leavingOutBecause reason: Omission.Reason,
        by timetable: Timetable
    ) {
        let lastBefore = kept.first.map { timetable.previous(before: $0) } ?? last
        recordOmission(from: timetable.next(after: cursor), through: lastBefore, reason, timetable)
        recordOmission(from: kept.last.flatMap { timetable.next(after: $0) }, through: last, reason, timetable)
        for position in kept { open.append(RunRecord(occurrence(at: position), due: timetable.due(position))) }
        cursor = last
    }

    /// Skips all due occurrences after the cursor.
    mutating func omitDueOccurrences(because reason: Omission.Reason, at now: UnixTime, by timetable: Timetable) {
        if timetable.isFixedDelay { return restartFixedDelay(now) }
        guard let last = timetable.last(1, after: cursor, dueBy: now).last else { return }
        advanceCursor(through: last, leavingOutBecause: reason, by: timetable)
    }

    /// Records a one-off occurrence as missed if its date had passed when it reached the ledger.
    ///
    /// Otherwise the history would not explain why the task never runs.
    mutating func omitOneOffOccurrence(ifBefore now: UnixTime, by timetable: Timetable) {
        guard case .once(let time) = definition.schedule.kind, time <= now else { return }
        cursor = timetable.position(at: time - .milliseconds(1))
        omitDueOccurrences(because: .missed, at: now, by: timetable)
    }

    /// Restarts the delay of a fixed-delay schedule at the given time.
    mutating func restartFixedDelay(_ end: UnixTime) {
        // The cursor must not move backwards if the clock has been set back.
        cursor.time = max(cursor.time, end)
    }

    private mutating func recordOmission(
        from first: SchedulePosition?,
        through last: SchedulePosition?,
        _ reason: Omission.Reason,
        _ timetable: Timetable
    ) {
        guard let first, let last, last.covers(first) else { return }
        let omission = Omission(
            first: occurrence(at: first),
            last: occurrence(at: last),
            count: timetable.count(from: first, through: last),
            reason: reason
        )
        news.append(.omission(omission))
    }

    /// Removes a waiting attempt, and records it as skipped or cancelled.
    mutating func dropWaitingRun(_ run: RunRecord, because reason: Omission.Reason, at now: UnixTime) {
        guard let index = open.firstIndex(of: run) else { return }
        var ended = open.remove(at: index)
        if run.canBeOmitted {
            let occurrence = run.occurrence
            news.append(.omission(Omission(first: occurrence, last: occurrence, count: 1, reason: reason)))
        } else {
            ended.state = .cancelled
            ended.detail = reason.detail
            ended.endTime = now
            news.append(.run(ended))
        }
    }

    /// Returns the occurrence at a position, with an identifier that is unique within the task.
    private func occurrence(at position: SchedulePosition) -> Occurrence {
        // The identifier includes the time zone, because a local time can recur after the task's zone is changed.
        let identifier = position.identifier + (definition.schedule.timeZone.map { "[\($0)]" } ?? "")
        return Occurrence(identifier, .schedule, position.time)
    }
}
