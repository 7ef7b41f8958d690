// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What became of the definition that a worker's code has.
enum Registration: Hashable, Sendable {
    /// The ledger has the same.
    case current
    /// The ledger has it from now on.
    case adopted
    /// The ledger has a higher revision, so that this worker leaves the task to others.
    case outdated(revision: Int)
    /// The ledger has another definition under the same revision; it stays, and this worker follows it.
    case conflicting
    /// Other workers have another definition still; until they have this one, this worker follows theirs.
    case awaitingOthers
}

/// How many of the workers that are alive have a definition.
enum DefinitionSupport: Comparable, Sendable {
    /// Some have another one.
    case some
    /// All have it.
    case all
    /// All have it, and have been without the one in the ledger for two minutes.
    case allForLong
}

extension TaskRecord {
    /// Compares the definition of a worker's code with that of the ledger, and takes the newer one.
    ///
    /// A higher revision is newer, and any is newer than none. Without revisions, a definition is newer once all workers have
    /// it. What no worker has any more is given up after some time, also for a lower revision: the deploy was rolled back. If an
    /// operator wants it, that happens as soon as all live workers have the same one.
    ///
    /// - Parameter line: the crontab line of the task, and when it was first offered.
    mutating func register(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        support: DefinitionSupport,
        line: (source: TaskSource, offered: UnixTime)? = nil,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) -> Registration {
        if code == definition, codeRevision == revision, line?.source.digest == source?.digest {
            // All live workers have what the ledger has, so that there is nothing to adopt.
            if support >= .all { adoptionWish = nil }
            return .current
        }
        if support < (adoptionWish == nil ? .allForLong : .all) {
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

    /// Records the undecided occurrences up to a time as skipped by a change of the schedule.
    mutating func supersede(through end: UnixTime, by timetable: Timetable) {
        let reason: Omission.Reason = pause == nil ? .superseded : .paused
        leaveOutDue(because: reason, at: end, by: timetable)
        // One more may be delayed by jitter.
        while let next = timetable.next(after: cursor), next.time <= end {
            decide(through: next, leavingOutBecause: reason, by: timetable)
        }
    }

    /// Takes another definition.
    ///
    /// What has begun goes on, as long as both the rules under which it began and the new ones give it attempts.
    ///
    /// - Parameter timetable: nil if the old schedule has no more occurrences to account for.
    mutating func adopt(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        line: (source: TaskSource, offered: UnixTime)?,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) {
        if code.schedule != definition.schedule {
            if let line {
                changeSchedule(to: code.schedule, offered: line.offered, at: now, by: timetable, newTimetable)
            } else {
                if let timetable { supersede(through: max(now, cursor.time), by: timetable) }
                for run in open where run.canBeOmitted { giveUp(run, because: .superseded, at: now) }
                moveCursor(to: now, zone: code.schedule.timeZone, newTimetable)
                definition.schedule = code.schedule
                leaveOutOnlyTime(ifBefore: now, by: newTimetable)
            }
        }
        if definition.delivery == .atMostOnce {
            for index in open.indices where open[index].state == .running { open[index].isOnlyAttempt = true }
        }
        (definition, revision, source, adoptionWish, settled) = (code, codeRevision, line?.source, nil, now)
        for run in open where run.state == .waiting && run.attempt > 1 && !hasAttemptsLeft(run) {
            giveUp(run, because: .superseded, at: now)
        }
    }

    /// Applies a crontab's schedule from its first offer; if the old one has been due since, that replaces the next new occurrence.
    private mutating func changeSchedule(
        to schedule: Schedule,
        offered: UnixTime,
        at now: UnixTime,
        by old: Timetable?,
        _ new: Timetable
    ) {
        let earliest: UnixTime = min(max(offered, settled), now)
        let oldTime: UnixTime? = old?.previous(before: SchedulePosition(time: now + .milliseconds(1)))?.time
        let replaced: UnixTime? = oldTime.flatMap { $0 > earliest ? new.place(at: $0 - .milliseconds(1)) : nil }.map {
            min(new.next(after: $0)?.time ?? now, now)
        }
        let start: UnixTime = replaced ?? earliest
        if let old { queue(through: start, by: old) }
        moveCursor(to: min(offered, start), zone: schedule.timeZone, new)
        definition.schedule = schedule
        if replaced != nil { supersede(through: start, by: new) } else { skip(through: start, at: now, by: new) }
        moveCursor(to: start, zone: schedule.timeZone, new)
    }

    /// Queues the occurrences up to a time that the task's rules would still run, and records the others.
    private mutating func queue(through time: UnixTime, by timetable: Timetable) {
        if pause != nil {
            leaveOutDue(because: .paused, at: time, by: timetable)
        } else if isFull {
            takeOverlapped(by: nil, at: time, by: timetable)
        } else {
            queueDue(at: time, by: timetable)
        }
        // One more may be delayed by jitter.
        if let next = timetable.next(after: cursor), next.time <= time {
            decide(through: next, keeping: pause == nil ? [next] : [], leavingOutBecause: .paused, by: timetable)
        }
    }

    /// Places the cursor in another schedule; it never moves back, even if the clock has.
    mutating func moveCursor(to time: UnixTime, zone: String?, _ timetable: Timetable) {
        // A host whose time zone database has another edition may have begun times already that are still to come here.
        let areSameClocks: Bool = zone == definition.schedule.timeZone
        func place(at time: UnixTime, after former: SchedulePosition) -> SchedulePosition {
            let place: SchedulePosition = timetable.place(at: time)
            return areSameClocks ? place.reached(from: former) : place
        }
        cursor = place(at: max(time, cursor.time), after: cursor)
        for (index, backfill) in backfills.enumerated() {
            backfills[index].position = place(at: backfill.position.time, after: backfill.position)
        }
    }
}
