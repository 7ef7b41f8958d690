// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The result of triggering a task.
@nonexhaustive public enum TriggerAnswer: Hashable, Sendable {
    /// The run is queued, and a worker will start it shortly.
    case accepted(Occurrence)
    /// The key was already used for the associated run, so nothing runs again.
    case repeated(RunRecord)
    /// The task is running or about to, and its ``WhileRunning`` policy allows no further run.
    case refused(running: [RunRecord])
}

extension TaskRecord {
    static func triggerIdentifier(_ key: String) -> String { "trigger/\(key)" }

    /// - Parameter number: of the time that runs again, from 1.
    static func backfillIdentifier(_ key: String, number: Int = 1) -> String { "backfill/\(key)/\(number)" }

    /// Has the task run once more, as soon as its rule for what runs already allows it.
    ///
    /// - Parameter former: what the account has under the identifier of the key.
    mutating func trigger(key: String, note: String?, former: RunRecord?, at now: UnixTime) -> TriggerAnswer {
        let occurrence = Occurrence(Self.triggerIdentifier(key), .trigger, now)
        if let known = unfinishedRun(occurrence.identifier) ?? former {
            return .repeated(known)
        }
        let others = open.filter { !isHeldBack($0) }
        guard others.count < definition.whileRunning.placesForTriggers else { return .refused(running: others) }
        open.append(RunRecord(occurrence, due: now, detail: note))
        keepNewest(at: now)
        return .accepted(occurrence)
    }

    /// Has nothing start any more but what an operator asks for; what runs goes on.
    mutating func pause(note: String?, at now: UnixTime) {
        pause = Pause(since: pause?.since ?? now, note: note ?? pause?.note)
    }

    /// Ends the pause.
    ///
    /// - Parameter isCatchingUp: whether the times at which the task was due meanwhile count as if no worker could have started it;
    ///   otherwise they are left out.
    mutating func resume(isCatchingUp: Bool, at now: UnixTime, by timetable: Timetable) {
        guard let former = pause.take() else { return }
        if !isCatchingUp { settled = max(settled, now) }
        if !isCatchingUp, !isRetired {
            // What was due before the pause has nothing to do with it.
            if isFull {
                takeOverlapped(by: nil, at: former.since, by: timetable)
            } else {
                takeDue(at: former.since, by: timetable)
            }
            leaveOutDue(because: .paused, at: now, by: timetable)
        }
    }

    /// Has the definition count that all live workers have, as soon as they have the same one.
    mutating func adoptDefinitionOfWorkers(at now: UnixTime) {
        adoptionWish = adoptionWish ?? now
    }

    /// Has the times of a range run again, one after the other, while nothing else is due.
    ///
    /// - Parameter former: what the account has under the identifier of the key: then all of this was asked for before.
    /// - Returns: how many times run again; nil if it was asked for before.
    @discardableResult
    mutating func backfill(
        key: String,
        from start: UnixTime,
        through end: UnixTime,
        pace: Duration,
        former: RunRecord?,
        at now: UnixTime,
        by timetable: Timetable
    ) -> Int? {
        let isUnderWay = open.contains { $0.occurrence.identifier.hasPrefix("backfill/\(key)/") }
        guard former == nil, !isUnderWay, !backfills.contains(where: { $0.key == key }) else { return nil }
        let backfill = Backfill(
            key: key,
            position: timetable.place(at: start - .milliseconds(1)),
            end: end,
            pace: pace.milliseconds,
            nextStart: now
        )
        backfills.append(backfill)
        return backfill.countLeft(by: timetable)
    }

    /// How many times are still to run again.
    func backfillCount(by timetable: Timetable) -> Int {
        backfills.reduce(0) { $0 + $1.countLeft(by: timetable) }
    }
}

extension TaskRecord {
    /// Ends the waiting runs, and asks the workers of the others to stop; none is retried.
    mutating func cancel(_ occurrence: String?, at now: UnixTime) -> [RunRecord] {
        let chosen: [Int] = open.indices.filter { occurrence == nil || open[$0].occurrence.identifier == occurrence }
        for index in chosen { (open[index].isOnlyAttempt, open[index].isCancelRequested) = (true, true) }
        let runs: [RunRecord] = chosen.map { open[$0] }
        for run in runs where run.state == .waiting { end(run, as: .cancelledByOperator, at: now) }
        return runs
    }
}

extension TaskRecord.Backfill {
    fileprivate func countLeft(by timetable: Timetable) -> Int {
        let behindEnd = SchedulePosition(time: end + .milliseconds(1))
        guard let next = next(by: timetable), let last = timetable.previous(before: behindEnd) else { return 0 }
        return timetable.count(from: next, through: last)
    }
}
