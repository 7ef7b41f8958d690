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
    /// What workers compare their code with.
    struct DefinitionState: Hashable, Sendable {
        let definition: TaskDefinition
        let revision: Int?
        let adoptionWish: UnixTime?
    }

    var definitionState: DefinitionState {
        DefinitionState(definition: definition, revision: revision, adoptionWish: adoptionWish)
    }

    /// Compares the definition of a worker's code with that of the ledger, and takes the newer one.
    ///
    /// A higher revision is newer, and any is newer than none. Without revisions, a definition is newer once all workers have
    /// it. What no worker has any more is given up after some time, also for a lower revision: the deploy was rolled back. If an
    /// operator wants it, that happens as soon as all live workers have the same one.
    ///
    /// - Parameter start: when a crontab line got this schedule; nil for other tasks.
    mutating func register(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        support: DefinitionSupport,
        from start: ScheduleStart? = nil,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) -> Registration {
        if code == definition, codeRevision == revision {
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
        guard let start, let timetable, code.schedule != definition.schedule, code.schedule != .never, !isRetired
        else {
            adopt(code, revision: codeRevision, at: now, by: timetable, replacedBy: newTimetable)
            return .adopted
        }
        // The edit applies from its own time, unless other workers have followed the old schedule since.
        var time: UnixTime = lastTaken > start.loaded ? now : min(start.loaded, now)
        let due: [RunRecord] = pause == nil ? removeDue(at: time, by: timetable) : []
        previousScheduleRun = due.map(\.occurrence.time).reduce(lastTaken, max)
        // If no new occurrence replaces the old ones since then, they are recorded as skipped.
        if newTimetable.next(after: newTimetable.place(at: time)).map({ $0.time > now }) ?? true { time = now }
        adopt(code, revision: codeRevision, at: time, by: timetable, replacedBy: newTimetable)
        supersede(through: start.effective, by: newTimetable)
        open += due
        return .adopted
    }

    /// No later occurrence has run or is queued.
    var lastTaken: UnixTime {
        open.filter { $0.occurrence.origin == .schedule }.map(\.occurrence.time).reduce(lastStarted ?? cursor.time, max)
    }

    /// Records the undecided occurrences up to a time as skipped by a change of the schedule.
    mutating func supersede(through end: UnixTime, by timetable: Timetable) {
        leaveOutDue(because: .superseded, at: end, by: timetable)
        // One more may be delayed by jitter.
        while let next = timetable.next(after: cursor), next.time <= end {
            decide(through: next, leavingOutBecause: .superseded, by: timetable)
        }
    }

    /// Takes out the occurrences up to a time that the task's rules would still run.
    private mutating func removeDue(at time: UnixTime, by timetable: Timetable) -> [RunRecord] {
        if isFull { takeOverlapped(by: nil, at: time, by: timetable) } else { takeDue(at: time, by: timetable) }
        if let next = timetable.next(after: cursor), next.time <= time {
            decide(through: next, keeping: [next], leavingOutBecause: .missed, by: timetable)
        }
        defer { open.removeAll(where: \.canBeOmitted) }
        return open.filter(\.canBeOmitted)
    }

    /// Takes another definition.
    ///
    /// With another schedule, what was due by the old one and has not begun never will, and nothing of the past is due by the new
    /// one. What has begun goes on, as long as both the rules under which it began and the new ones give it attempts.
    private mutating func adopt(
        _ code: TaskDefinition,
        revision codeRevision: Int?,
        at now: UnixTime,
        by timetable: Timetable?,
        replacedBy newTimetable: Timetable
    ) {
        if code.schedule != definition.schedule {
            // The clock may have been set back.
            let end = max(now, cursor.time)
            if let timetable { supersede(through: end, by: timetable) }
            for run in open where run.canBeOmitted { giveUp(run, because: .superseded, at: now) }
            // A host whose time zone database has another edition may have begun times already that are still to come here.
            let areSameClocks = code.schedule.timeZone == definition.schedule.timeZone
            func place(at time: UnixTime, after former: SchedulePosition) -> SchedulePosition {
                let place = newTimetable.place(at: time)
                return areSameClocks ? place.reached(from: former) : place
            }
            cursor = place(at: end, after: cursor)
            for index in backfills.indices {
                let position = backfills[index].position
                backfills[index].position = place(at: position.time, after: position)
            }
        }
        if definition.delivery == .atMostOnce {
            for index in open.indices where open[index].state == .running { open[index].isOnlyAttempt = true }
        }
        let isScheduledAnew = code.schedule.kind != definition.schedule.kind
        definition = code
        revision = codeRevision
        if isScheduledAnew { leaveOutOnlyTime(ifBefore: now, by: newTimetable) }
        adoptionWish = nil
        for run in open where run.state == .waiting && run.attempt > 1 && !hasAttemptsLeft(run) {
            giveUp(run, because: .superseded, at: now)
        }
    }
}
