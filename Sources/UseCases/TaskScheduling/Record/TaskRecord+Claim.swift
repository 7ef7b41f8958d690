// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The result of a lock holder's request to start an attempt.
enum ClaimResult: Hashable, Sendable {
    /// The worker now owns this attempt and must run it.
    case run(RunRecord)
    /// Nothing can start until `nextStart`, or until the record changes.
    case nothing
    /// The fencing token is stale or has already started an attempt; the value is the lowest acceptable token.
    case stale(FencingToken)
    /// The worker's version of the task is not the one in effect.
    case outdated
}

extension TaskRecord {
    /// Starts the earliest due attempt for a worker that holds the lock of a slot.
    ///
    /// A run that is still recorded in that slot is marked as lost, because a lock has one holder at a time.
    ///
    /// - Parameter codeRevision: The revision of the worker's definition; nil is older than any revision.
    mutating func claim(
        _ holder: RunRecord.Holder,
        revision codeRevision: Int? = nil,
        line: TaskSource? = nil,
        at now: UnixTime,
        by timetable: Timetable
    ) -> ClaimResult {
        if let mine = open.first(where: { $0.holder?.attemptIdentifier == holder.attemptIdentifier }) {
            return .run(mine)
        }
        guard accepts(revision: codeRevision, line: line?.digest) else { return .outdated }
        let lock = holder.slot ?? -1
        if let lowest = tokens[lock], holder.token < lowest { return .stale(lowest) }
        tokens[lock] = holder.token
        let lost = open.filter { $0.state == .running && $0.slot == holder.slot }
        for run in lost { end(run, as: .lost, at: now) }
        if !lost.isEmpty { omitDueSinceWorkerLoss(at: now, by: timetable) }
        if pause == nil { processDueOccurrences(at: now, by: timetable) }
        dropAllButNewest(at: now)
        let ready = startableRuns().filter { $0.slot == holder.slot && open[$0.index].due <= now }
        guard let index = ready.min(by: { open[$0.index].due < open[$1.index].due })?.index else { return .nothing }
        tokens[lock] = FencingToken(rawValue: holder.token.rawValue + 1)
        open[index].state = .running
        open[index].holder = holder
        open[index].formerSlot = nil
        open[index].startTime = now
        return .run(open[index])
    }

    /// Returns whether a worker with this revision and crontab line digest may start the task.
    func accepts(revision codeRevision: Int?, line: String?) -> Bool {
        !isRetired && codeRevision ?? 0 >= revision ?? 0 && line == source?.digest
    }

    /// Ends an attempt whose lock another worker has acquired.
    mutating func abandon(_ attempt: String, at now: UnixTime, by timetable: Timetable?) {
        guard let run = open.first(where: { $0.holder?.attemptIdentifier == attempt }) else { return }
        end(run, as: .lost, at: now)
        if let timetable { omitDueSinceWorkerLoss(at: now, by: timetable) }
    }

    /// Skips the occurrences that became due while a lost run awaited its retry.
    ///
    /// Otherwise they would later be recorded as overlapping a run that was not actually running.
    private mutating func omitDueSinceWorkerLoss(at now: UnixTime, by timetable: Timetable) {
        let skipsOverlaps = [.skip, .allow].contains(definition.whileRunning.rule)
        // If another run is in progress, the overlap policy is applied when that run ends.
        let isAlone = !open.contains { $0.state == .running }
        guard skipsOverlaps, isAlone, isAtConcurrencyLimit, !isSuspended, !timetable.isFixedDelay else { return }
        omitDueOccurrences(because: .workerLost, at: now, by: timetable)
    }

    /// Advances the cursor past all due occurrences, queueing those that the catch-up policy keeps and skipping others.
    mutating func processDueOccurrences(at now: UnixTime, by timetable: Timetable) {
        guard !isAtConcurrencyLimit else { return }
        for run in open where run.canBeOmitted && now - startableSince(run) > allowedLateness {
            dropWaitingRun(run, because: .missed, at: now)
        }
        // Queued occurrences go first, so that the queue never exceeds the policy's limit.
        let makesRoom = definition.whileRunning.rule == .cancelOther
        guard makesRoom || !open.contains(where: \.canBeOmitted) else { return }
        applyCatchUpPolicy(at: now, by: timetable)
        if !isAtConcurrencyLimit, hasRoomForBackfill { queueNextBackfill(at: now, by: timetable) }
    }

    /// Applies the catch-up policy to the due occurrences, regardless of those that are already queued.
    mutating func applyCatchUpPolicy(at now: UnixTime, by timetable: Timetable) {
        let newest = timetable.last(definition.catchUp.count, after: cursor, dueBy: now)
        if let last = newest.last {
            let earliest = now - allowedLateness
            // An occurrence of a fixed-delay schedule is never too late.
            let kept = newest.filter { timetable.due($0) >= earliest || timetable.isFixedDelay }
            advanceCursor(through: last, keeping: kept, leavingOutBecause: .missed, by: timetable)
        }
    }

    /// The lateness that the catch-up policy allows, but at least the time in which a crontab leaves a dead worker.
    private var allowedLateness: Duration {
        max(.milliseconds(definition.catchUp.age), homeKey == nil ? .zero : .seconds(30))
    }

    /// Returns the time since which an occurrence has been waiting only for a worker.
    private func startableSince(_ run: RunRecord) -> UnixTime {
        // The real end of a lost run is unknown, so its start is used instead.
        guard let last, let end = last.state == .lost ? last.startTime : last.endTime else { return run.due }
        return max(run.due, end)
    }

    /// Queues the next occurrence of a backfill whose pace allows it.
    private mutating func queueNextBackfill(at now: UnixTime, by timetable: Timetable) {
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

    /// Drops all waiting occurrences except the newest, if the overlap policy is `cancelOther`.
    mutating func dropAllButNewest(at now: UnixTime) {
        guard definition.whileRunning.rule == .cancelOther else { return }
        let waiting = open.filter {
            $0.state == .waiting && !isBlockedBySuspension($0) && $0.occurrence.origin != .backfill
        }
        // Among occurrences with the same time, the most recently queued wins.
        let newest = waiting.reversed().max { $0.occurrence.time < $1.occurrence.time }
        for run in waiting where run != newest { dropWaitingRun(run, because: .overlap, at: now) }
    }
}
