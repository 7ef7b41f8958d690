// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The result of comparing a worker's task definition with the ledger's.
enum RegistrationResult: Hashable, Sendable {
    /// The ledger already has this definition.
    case current
    /// The ledger has adopted this definition.
    case adopted
    /// The ledger has a higher revision, so this worker leaves the task to others.
    case outdated(revision: Int)
    /// The ledger has a different definition with the same revision, which stays in effect.
    case conflicting
    /// Other workers still have a different definition, which stays in effect until they all have this one.
    case awaitingOthers
}

/// The extent to which the live workers agree on a definition.
enum DefinitionAgreement: Comparable, Sendable {
    /// At least one worker has a different definition.
    case some
    /// All workers have this definition.
    case all
    /// All workers have this definition, and none has had the ledger's for two minutes.
    case allAndStable
}

extension TaskRecord {
    /// Compares a worker's definition with the ledger's, and adopts it if it is newer.
    ///
    /// A higher revision is newer, and any revision is newer than none. Without revisions, a definition is newer once
    /// all workers have it. A definition that no worker has had for two minutes is replaced even by a lower revision,
    /// because the deploy was rolled back. An operator's `adopt` request removes that delay.
    ///
    /// - Parameter line: The crontab line of the task, and the time at which a worker first offered it.
    mutating func register(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        support: DefinitionAgreement,
        line: (source: TaskSource, offered: UnixTime)? = nil,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) -> RegistrationResult {
        if code == definition, codeRevision == revision, line?.source.digest == source?.digest {
            // All live workers match the ledger, so an operator's `adopt` request is already satisfied.
            if support >= .all { adoptionWish = nil }
            return .current
        }
        if support < (adoptionWish == nil ? .allAndStable : .all) {
            switch (codeRevision, revision) {
            case (let mine, let kept?) where mine ?? 0 < kept: return .outdated(revision: kept)
            case (let mine?, let kept?) where mine == kept: return .conflicting
            case (nil, nil) where support == .some: return .awaitingOthers
            default: break
            }
        }
        adopt(code, revision: codeRevision, line: line, at: now, by: timetable, replacedBy: newTimetable)
        return .adopted
    }

    /// Records the unhandled occurrences up to a time as skipped by a schedule change.
    mutating func supersede(through end: UnixTime, by timetable: Timetable) {
        let reason: Omission.Reason = pause == nil ? .superseded : .paused
        omitDueOccurrences(because: reason, at: end, by: timetable)
        // Jitter can delay an occurrence past `end` although it is scheduled before it.
        while let next = timetable.next(after: cursor), next.time <= end {
            advanceCursor(through: next, leavingOutBecause: reason, by: timetable)
        }
    }

    /// Replaces the task's definition.
    ///
    /// An occurrence that has started is retried only while both its original and the new retry policy allow it.
    ///
    /// - Parameter timetable: The old timetable, or nil if it has no remaining occurrences to record.
    mutating func adopt(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        line: (source: TaskSource, offered: UnixTime)?,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) {
        if let command = source?.commandHash, command != line?.source.commandHash {
            dropRequestedRuns(at: now, by: timetable)
        }
        if code.schedule != definition.schedule {
            if let line {
                changeSchedule(to: code.schedule, offered: line.offered, at: now, by: timetable, newTimetable)
            } else {
                if let timetable { supersede(through: max(now, cursor.time), by: timetable) }
                for run in open where run.canBeOmitted { dropWaitingRun(run, because: .superseded, at: now) }
                moveCursor(to: now, zone: code.schedule.timeZone, newTimetable)
                definition.schedule = code.schedule
                omitOneOffOccurrence(ifBefore: now, by: newTimetable)
            }
        }
        if definition.delivery == .atMostOnce {
            for index in open.indices where open[index].state == .running { open[index].isOnlyAttempt = true }
        }
        definition = code
        revision = codeRevision
        source = line?.source
        adoptionWish = nil
        settled = now
        for run in open
        where run.state == .waiting && run.attempt > 1 && run.isUnconditional != true && !hasAttemptsLeft(run) {
            dropWaitingRun(run, because: .superseded, at: now)
        }
    }

    /// Switches a crontab task to a new schedule, effective from the time at which a worker first offered it.
    ///
    /// If the old schedule has been due since then, that occurrence replaces the corresponding one of the new schedule.
    private mutating func changeSchedule(
        to schedule: Schedule,
        offered: UnixTime,
        at now: UnixTime,
        by old: Timetable?,
        _ new: Timetable
    ) {
        let earliest: UnixTime = min(max(offered, settled), now)
        let oldTime: UnixTime? = old?.previous(before: SchedulePosition(time: now + .milliseconds(1)))?.time
        let replaced: UnixTime? = oldTime.flatMap { $0 > earliest ? new.position(at: $0 - .milliseconds(1)) : nil }.map
        {
            min(new.next(after: $0)?.time ?? now, now)
        }
        let start: UnixTime = replaced ?? earliest
        if let old { queue(through: start, by: old) }
        moveCursor(to: min(offered, start), zone: schedule.timeZone, new)
        definition.schedule = schedule
        if replaced != nil { supersede(through: start, by: new) } else { skip(through: start, at: now, by: new) }
        moveCursor(to: start, zone: schedule.timeZone, new)
    }

    /// Queues the occurrences up to a time that the task's policies would still run, and records the others as skipped.
    private mutating func queue(through time: UnixTime, by timetable: Timetable) {
        if pause != nil {
            omitDueOccurrences(because: .paused, at: time, by: timetable)
        } else if isAtConcurrencyLimit {
            applyOverlapPolicy(by: nil, at: time, by: timetable)
        } else {
            applyCatchUpPolicy(at: time, by: timetable)
        }
        // Jitter can delay an occurrence past `time` although it is scheduled before it.
        if let next = timetable.next(after: cursor), next.time <= time {
            advanceCursor(through: next, keeping: pause == nil ? [next] : [], leavingOutBecause: .paused, by: timetable)
        }
    }

    /// Moves the cursor onto another timetable; it never moves backwards, even if the clock has.
    mutating func moveCursor(to time: UnixTime, zone: String?, _ timetable: Timetable) {
        // A host with different time zone rules may already have started occurrences that are still in the future here.
        let isSameZone: Bool = zone == definition.schedule.timeZone
        func position(at time: UnixTime, after previous: SchedulePosition) -> SchedulePosition {
            let moved: SchedulePosition = timetable.position(at: time)
            return isSameZone ? moved.inheritingCoverage(from: previous) : moved
        }
        cursor = position(at: max(time, cursor.time), after: cursor)
        for (index, backfill) in backfills.enumerated() {
            backfills[index].position = position(at: backfill.position.time, after: backfill.position)
        }
    }
}
