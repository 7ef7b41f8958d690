// SPDX-License-Identifier: Apache-2.0

import Redlock

/// All that the ledger knows of a task now.
///
/// Whatever happens to the task is a change of this value, which the ledger keeps in one step with what the change adds to the
/// account.
///
/// Its methods decide; they have no clock and ask no store. Each may be called again with the same arguments after an answer
/// of the ledger was lost, and then changes nothing.
package struct TaskRecord: Hashable, Sendable, Codable {
    /// A time in which nothing starts but what an operator asks for.
    struct Pause: Hashable, Sendable, Codable {
        var since: UnixTime
        var note: String?
    }

    /// Times that run again, one after the other, while nothing else is due.
    struct Backfill: Hashable, Sendable, Codable {
        var key: String
        /// The last time that was begun, or the place before the first one.
        var position: SchedulePosition
        var end: UnixTime
        /// The shortest time from one start to the next, in milliseconds.
        var pace: Int64
        var nextStart: UnixTime
        /// How many were begun.
        var count = 0
    }

    /// When its crontab line left all files, or an operator forgot it.
    struct Retirement: Hashable, Sendable, Codable {
        var time: UnixTime
        /// The version of the scheduler that retired it.
        var version: Int
        var isForgotten: Bool = false
    }

    /// A line that was replaced by another command on its schedule, which may be another job.
    struct Departure: Hashable, Sendable, Codable {
        let name: String
        let commandHash: Int?
        let cursor: UnixTime
        let pause: Pause?
        /// The version of the scheduler in which it left.
        let version: Int

        init(_ record: TaskRecord, in version: Int) {
            (name, commandHash, cursor) = (record.name, record.source?.commandHash, record.cursor.time)
            (pause, self.version) = (record.pause, version)
        }
    }

    /// The format of the stored text; it rises when older versions would misunderstand or lose what is new in it.
    private(set) var version: Int = Self.currentVersion
    static let currentVersion: Int = 2
    /// An edit can change it; the key of the record is the task's permanent ID.
    package var name: String
    /// Oldest first.
    package var formerNames: [String] = []
    /// Those that are paused or recent, in case their lines return as tasks of their own.
    var departures: [Departure] = []
    package var definition: TaskDefinition
    /// The number that the code gives its definition; nil if the workers find out by themselves which one is the newest.
    package var revision: Int?
    /// Since when an operator wants the definition that all live workers have; nil if none does.
    var adoptionWish: UnixTime?
    /// All times of the schedule up to this one are done with: they run, ran, or never will.
    ///
    /// So what is purged from the account cannot run again.
    var cursor: SchedulePosition
    /// What runs and what waits, in the order in which it came.
    package var open: [RunRecord] = []
    /// The lowest token that can claim, for each slot, and for the lock of the task itself under -1: a grant begins one attempt,
    /// and an older grant none.
    var tokens: [Int: FencingToken] = [:]
    var pause: Pause?
    var backfills: [Backfill] = []
    /// The attempt that ended last.
    var last: RunRecord?
    /// What the last run that succeeded was scheduled for.
    var previousSuccess: UnixTime?
    /// How many attempts have failed since the last success.
    var failuresInARow = 0

    /// Nil unless it is a crontab line.
    var source: TaskSource?
    var retirement: Retirement?
    package var incidents: [ScheduleIncident] = []
    /// The version of the scheduler in which it was added, renamed or restored.
    var arrival: Int = 0
    /// When its definition took effect, or a pause was skipped; no schedule applies from an earlier time.
    var settled: UnixTime
    /// When a worker is to check the locks of the running attempts.
    var checkTime: UnixTime?
    /// When a worker has something to do; ledgers index it, and a reservation postpones it in the index alone.
    var wakeTime: UnixTime?
    /// Has the ledger write an unchanged record, which ends its reservation; it is not stored.
    var endsReservation: Bool = false
    /// What the changes since the ledger read the record add to the account; not a part of what it keeps.
    package var news: [AccountEntry] = []

    private enum CodingKeys: String, CodingKey {
        case name, formerNames, departures, definition, revision, adoptionWish, cursor, open, tokens, pause, backfills
        case version, last, previousSuccess, failuresInARow, source, retirement, incidents, arrival, settled, checkTime,
            wakeTime
    }

    /// A task that no worker knew before: nothing of its past is due.
    init(_ definition: TaskDefinition, revision: Int?, at now: UnixTime, by timetable: Timetable) {
        self.definition = definition
        self.revision = revision
        (name, settled, cursor) = (timetable.task, now, timetable.place(at: now))
        leaveOutOnlyTime(ifBefore: now, by: timetable)
        wakeTime = nextStart(by: timetable)
    }

    /// Completes a decision: opens the incidents of its omissions, and determines when a worker is needed.
    ///
    /// - Parameter timetable: nil if this host cannot evaluate the schedule; another worker then does so.
    mutating func conclude(at now: UnixTime, by timetable: Timetable?) {
        if let timetable { noteMisses(among: news, at: now, by: timetable) }
        if !isRunning { checkTime = nil }
        let start: UnixTime? = isRetired ? nil : timetable == nil ? now : timetable.flatMap(nextStart)
        wakeTime = [start, isRunning ? checkTime ?? now : nil].compactMap(\.self).min()
    }

    /// The record without what belongs to one decision.
    var stored: TaskRecord {
        var record: TaskRecord = self
        (record.news, record.endsReservation) = ([], false)
        return record
    }
}

// MARK: - What can start

extension TaskRecord {
    package var isRetired: Bool { retirement != nil }
    var isRunning: Bool { open.contains { $0.state == .running } }
    /// Whether its schedule starts nothing.
    var isSuspended: Bool { pause != nil || isRetired }

    /// Whether as many occurrences are under way as may be.
    var isFull: Bool { open.count(where: isUnderWay) >= definition.whileRunning.runsAtATime }

    /// From when on a worker can start something, if nothing changes before; nil if there is nothing to start.
    ///
    /// It does not tell of runs whose workers are gone: only the lock shows that.
    func nextStart(by timetable: Timetable) -> UnixTime? { earliestStart(by: timetable)?.time }

    /// The same, with the slot whose lock the worker needs; nil for the lock of the task itself.
    func earliestStart(by timetable: Timetable) -> (time: UnixTime, slot: Int?)? {
        var starts = startable().map { (time: open[$0.index].due, slot: $0.slot) }
        if !isFull, !isSuspended {
            if let next = timetable.next(after: cursor) { starts.append((timetable.due(next), freeSlot)) }
            if hasRoomForBackfill {
                starts += backfills.filter { $0.next(by: timetable) != nil }.map { ($0.nextStart, freeSlot) }
            }
        }
        return starts.min { $0.time < $1.time }
    }

    /// The attempts that can begin as soon as they are due, each with the slot in which it can.
    func startable() -> [(index: Int, slot: Int?)] {
        let running = open.filter { $0.state == .running }
        let (isFull, freeSlot) = (isFull, freeSlot)
        return open.indices.compactMap { index in
            let run = open[index]
            guard run.state == .waiting, !isHeldBack(run) else { return nil }
            if run.attempt == 1 { return isFull ? nil : (index, freeSlot) }
            // Where a new definition allows fewer runs, or an operator had the task run in between, it waits for their end.
            let mustWait =
                running.count >= definition.whileRunning.runsAtATime || running.contains { $0.slot == run.slot }
            return mustWait ? nil : (index, run.slot)
        }
    }

    /// The slot of the next occurrence that begins.
    private var freeSlot: Int? {
        let limit = definition.whileRunning.runsAtATime
        guard limit > 1 else { return nil }
        let taken = Set(open.filter(isUnderWay).map(\.slot))
        return (0..<limit).first { !taken.contains($0) }
    }

    /// Whether an occurrence keeps others from beginning: it runs, or waits for another attempt.
    private func isUnderWay(_ run: RunRecord) -> Bool {
        if run.state == .running { return true }
        // What an operator has run again keeps nothing from beginning that is due now.
        guard run.attempt > 1, run.occurrence.origin != .backfill else { return false }
        return !isHeldBack(run) && definition.whileRunning.rule != .cancelOther
    }

    /// Whether a time of a backfill can begin next, if not as many occurrences are under way as may be: nothing else waits, and one
    /// such time runs at a time.
    var hasRoomForBackfill: Bool { open.allSatisfy { $0.state == .running && $0.occurrence.origin != .backfill } }

    /// Whether it waits for the end of a pause: a task that is paused runs only what an operator asks for.
    func isHeldBack(_ run: RunRecord) -> Bool {
        run.state == .waiting && isSuspended && run.occurrence.origin != .trigger
    }

    func unfinishedRun(_ identifier: String) -> RunRecord? { open.first { $0.occurrence.identifier == identifier } }

    /// From when on a newer occurrence wants the place of a run; nil if none does, or if it can wait.
    func succession(of run: Occurrence, by timetable: Timetable) -> UnixTime? {
        // What was cancelled would not be run again by its backfill.
        guard definition.whileRunning.rule == .cancelOther, run.origin != .backfill else { return nil }
        let newer: [RunRecord] = open.filter { waiting in
            waiting.state == .waiting && !isHeldBack(waiting) && waiting.occurrence.origin != .backfill
                && waiting.occurrence.time > run.time
        }
        var times: [UnixTime] = newer.map(\.due)
        if !isSuspended, let next = timetable.next(after: cursor) { times.append(timetable.due(next)) }
        return times.min()
    }
}

extension TaskRecord.Backfill {
    /// The next time that runs again; nil if all have.
    func next(by timetable: Timetable) -> SchedulePosition? {
        // What is due some time after the end of a run has no times of its own.
        guard !timetable.countsFromEnd, let next = timetable.next(after: position), next.time <= end else { return nil }
        return next
    }
}

// MARK: - What is due

extension TaskRecord {
    /// Decides on the times of the schedule from the cursor up to one of them.
    ///
    /// - Parameters:
    ///   - last: the last of them.
    ///   - kept: those that wait for a worker: the first or the last of them, without a gap.
    ///   - reason: why the others are left out.
    mutating func decide(
        through last: SchedulePosition,
        keeping kept: [SchedulePosition] = [],
        leavingOutBecause reason: Omission.Reason,
        by timetable: Timetable
    ) {
        let lastBefore = kept.first.map { timetable.previous(before: $0) } ?? last
        leaveOut(from: timetable.next(after: cursor), through: lastBefore, reason, timetable)
        leaveOut(from: kept.last.flatMap { timetable.next(after: $0) }, through: last, reason, timetable)
        for position in kept { open.append(RunRecord(occurrence(at: position), due: timetable.due(position))) }
        cursor = last
    }

    /// Leaves out all times of the schedule that are due and not decided on.
    mutating func leaveOutDue(because reason: Omission.Reason, at now: UnixTime, by timetable: Timetable) {
        if timetable.countsFromEnd { return countFrom(now) }
        guard let last = timetable.last(1, after: cursor, dueBy: now).last else { return }
        decide(through: last, leavingOutBecause: reason, by: timetable)
    }

    /// Leaves out the time of a task that is scheduled once, if it was over before the ledger knew it: else nothing would say why
    /// the task never runs.
    mutating func leaveOutOnlyTime(ifBefore now: UnixTime, by timetable: Timetable) {
        guard case .once(let time) = definition.schedule.kind, time <= now else { return }
        cursor = timetable.place(at: time - .milliseconds(1))
        leaveOutDue(because: .missed, at: now, by: timetable)
    }

    /// Has the task be due some time after this moment, where its schedule counts from the end of a run.
    mutating func countFrom(_ end: UnixTime) {
        // The clock may have been set back.
        cursor.time = max(cursor.time, end)
    }

    private mutating func leaveOut(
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

    /// Has an attempt that waits never begin.
    mutating func giveUp(_ run: RunRecord, because reason: Omission.Reason, at now: UnixTime) {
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

    /// A time of the schedule, under a name that no other occurrence of the task ever has.
    private func occurrence(at position: SchedulePosition) -> Occurrence {
        // After a change of the time zone, the clocks may show the same time again.
        let identifier = position.identifier + (definition.schedule.timeZone.map { "[\($0)]" } ?? "")
        return Occurrence(identifier, .schedule, position.time)
    }
}
