// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a worker that has the lock of a slot may run.
enum ClaimAnswer: Hashable, Sendable {
    /// This attempt, which is the worker's from now on.
    case run(RunRecord)
    /// Nothing, until `nextStart` or until something changes.
    case nothing
    /// The grant is too old, or has begun an attempt already: only this token and higher ones can claim.
    case stale(FencingToken)
    /// The worker's version of the task is not the one in effect.
    case outdated
}

extension TaskRecord {
    /// Begins the attempt that is due first, in the name of a worker that has the lock of a slot.
    ///
    /// What was running in the same slot has lost its worker: a lock has one holder at a time.
    ///
    /// - Parameter codeRevision: the revision of the definition in the code of the worker; without one, it is older than any.
    mutating func claim(
        _ holder: RunRecord.Holder,
        revision codeRevision: Int? = nil,
        line: TaskSource? = nil,
        at now: UnixTime,
        by timetable: Timetable
    ) -> ClaimAnswer {
        if let mine = open.first(where: { $0.holder?.attemptIdentifier == holder.attemptIdentifier }) {
            return .run(mine)
        }
        guard accepts(revision: codeRevision, line: line?.digest) else { return .outdated }
        let lock = holder.slot ?? -1
        if let lowest = tokens[lock], holder.token < lowest { return .stale(lowest) }
        tokens[lock] = holder.token
        let lost = open.filter { $0.state == .running && $0.slot == holder.slot }
        for run in lost { end(run, as: .lost, at: now) }
        if !lost.isEmpty { leaveOutDueSinceLoss(at: now, by: timetable) }
        if pause == nil { takeDue(at: now, by: timetable) }
        keepNewest(at: now)
        let ready = startable().filter { $0.slot == holder.slot && open[$0.index].due <= now }
        guard let index = ready.min(by: { open[$0.index].due < open[$1.index].due })?.index else { return .nothing }
        tokens[lock] = FencingToken(rawValue: holder.token.rawValue + 1)
        open[index].state = .running
        open[index].holder = holder
        open[index].formerSlot = nil
        open[index].startTime = now
        return .run(open[index])
    }

    /// Whether a worker may start the task with this revision and this digest of a crontab line.
    func accepts(revision codeRevision: Int?, line: String?) -> Bool {
        !isRetired && codeRevision ?? 0 >= revision ?? 0 && line == source?.digest
    }

    /// Ends an attempt whose lock another worker has acquired.
    mutating func abandon(_ attempt: String, at now: UnixTime, by timetable: Timetable?) {
        guard let run = open.first(where: { $0.holder?.attemptIdentifier == attempt }) else { return }
        end(run, as: .lost, at: now)
        if let timetable { leaveOutDueSinceLoss(at: now, by: timetable) }
    }

    /// Leaves out what was due while the worker of a run was gone that is repeated now: later it would seem that it still ran.
    private mutating func leaveOutDueSinceLoss(at now: UnixTime, by timetable: Timetable) {
        let leavesOut = [.skip, .allow].contains(definition.whileRunning.rule)
        // What still runs has its own say at its end.
        let isAlone = !open.contains { $0.state == .running }
        guard leavesOut, isAlone, isFull, !isSuspended, !timetable.countsFromEnd else { return }
        leaveOutDue(because: .workerLost, at: now, by: timetable)
    }

    /// Moves the cursor behind all that is due: what the rule for catching up keeps waits, the rest is left out.
    mutating func takeDue(at now: UnixTime, by timetable: Timetable) {
        guard !isFull else { return }
        for run in open where run.canBeOmitted && now - startableSince(run) > .milliseconds(definition.catchUp.age) {
            giveUp(run, because: .missed, at: now)
        }
        // What waits comes first, so that never more of it waits than the rules allow.
        let makesRoom = definition.whileRunning.rule == .cancelOther
        guard makesRoom || !open.contains(where: \.canBeOmitted) else { return }
        queueDue(at: now, by: timetable)
        if !isFull, hasRoomForBackfill { takeBackfill(at: now, by: timetable) }
    }

    /// Applies the catch-up rule to the occurrences that are due, whatever is queued already.
    mutating func queueDue(at now: UnixTime, by timetable: Timetable) {
        let newest = timetable.last(definition.catchUp.count, after: cursor, dueBy: now)
        if let last = newest.last {
            let earliest = now - .milliseconds(definition.catchUp.age)
            // What is due some time after the end of a run is never too late.
            let kept = newest.filter { timetable.due($0) >= earliest || timetable.countsFromEnd }
            decide(through: last, keeping: kept, leavingOutBecause: .missed, by: timetable)
        }
    }

    /// Since when only a worker was missing for an occurrence to begin.
    private func startableSince(_ run: RunRecord) -> UnixTime {
        // When a run ended whose worker is gone, is not known; but until it began, it was its turn.
        guard let last, let end = last.state == .lost ? last.startTime : last.endTime else { return run.due }
        return max(run.due, end)
    }

    /// Has the next time of a backfill wait.
    private mutating func takeBackfill(at now: UnixTime, by timetable: Timetable) {
        backfills.removeAll { $0.next(by: timetable) == nil }
        guard let index = backfills.firstIndex(where: { $0.nextStart <= now }),
            let position = backfills[index].next(by: timetable)
        else { return }
        backfills[index].position = position
        backfills[index].nextStart = now + .milliseconds(backfills[index].pace)
        backfills[index].count += 1
        let identifier = Self.backfillIdentifier(backfills[index].key, number: backfills[index].count)
        open.append(RunRecord(Occurrence(identifier, .backfill, position.time), due: now))
    }

    /// Gives up all that waits but the newest, where the newest one takes the place of the others.
    mutating func keepNewest(at now: UnixTime) {
        guard definition.whileRunning.rule == .cancelOther else { return }
        let waiting = open.filter { $0.state == .waiting && !isHeldBack($0) && $0.occurrence.origin != .backfill }
        // Of two at the same time, the newest wish.
        let newest = waiting.reversed().max { $0.occurrence.time < $1.occurrence.time }
        for run in waiting where run != newest { giveUp(run, because: .overlap, at: now) }
    }
}
