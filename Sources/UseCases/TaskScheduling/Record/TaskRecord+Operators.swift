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

    /// - Parameter number: The one-based index of the occurrence within the backfill.
    static func backfillIdentifier(_ key: String, number: Int = 1) -> String { "backfill/\(key)/\(number)" }

    /// Queues a manual run, unless the key was already used or the overlap policy refuses it.
    ///
    /// - Parameter former: The earlier run with this key in the run history, if any.
    mutating func trigger(key: String, note: String?, former: RunRecord?, at now: UnixTime) -> TriggerAnswer {
        let occurrence = Occurrence(Self.triggerIdentifier(key), .trigger, now)
        if let known = unfinishedRun(occurrence.identifier) ?? former {
            return .repeated(known)
        }
        let others = open.filter { !isBlockedBySuspension($0) }
        guard others.count < definition.whileRunning.openRunLimitForTriggers else { return .refused(running: others) }
        open.append(RunRecord(occurrence, due: now, detail: note))
        dropAllButNewest(at: now)
        return .accepted(occurrence)
    }

    /// Queues the run of an `@reboot` line, unless it has run in this boot without being stopped with its worker.
    ///
    /// - Parameter former: The earlier run with this key in the run history, if any.
    /// - Returns: False while another process has the run, which may yet be stopped with that process.
    mutating func triggerBoot(key: String, former: RunRecord?, isOwn: (RunRecord.Holder) -> Bool, at now: UnixTime)
        -> Bool
    {
        let identifier: String = Self.triggerIdentifier(key)
        if let run = unfinishedRun(identifier) { return run.holder.map(isOwn) ?? true }
        // Unlike the history, the last run is never purged.
        let previous: RunRecord? = last?.occurrence.identifier == identifier ? last : former
        guard previous?.wasStoppedWithWorker != false else { return true }
        // The run is queued even if another is open, because that run's worker may have died in a reboot.
        var run: RunRecord = RunRecord(previous?.occurrence ?? Occurrence(identifier, .trigger, now), due: now)
        run.attempt = max(previous?.attempt ?? 0, former?.attempt ?? 0) + 1
        run.isRecovery = previous?.state == .lost
        if run.attempt > 1 { run.isUnconditional = true }
        open.append(run)
        return true
    }

    /// Records the waiting triggers and backfills as superseded, because they were meant for another command.
    mutating func dropRequestedRuns(at now: UnixTime, by timetable: Timetable?) {
        for backfill in exchange(&backfills, with: []) {
            guard let next = timetable.flatMap(backfill.next) else { continue }
            let identifier: String = Self.backfillIdentifier(backfill.key, number: backfill.count + 1)
            open.append(RunRecord(Occurrence(identifier, .backfill, next.time), due: now))
        }
        for run in open where run.state == .waiting && [.trigger, .backfill].contains(run.occurrence.origin) {
            dropWaitingRun(run, because: .superseded, at: now)
        }
    }

    /// Pauses the task, so that only triggered runs start; runs in progress continue.
    mutating func pause(note: String?, at now: UnixTime) {
        ownPause = Pause(since: pause?.since ?? now, note: note ?? ownPause?.note)
    }

    /// Ends the task's own pause or the scheduler's; the other of the two continues.
    ///
    /// - Parameter isCatchingUp: Whether the catch-up policy applies to the occurrences that were due during the pause;
    ///   otherwise they are skipped.
    mutating func resume(
        from lifted: WritableKeyPath<TaskRecord, Pause?> = \.ownPause,
        isCatchingUp: Bool,
        at now: UnixTime,
        by timetable: Timetable
    ) {
        guard let endedPause = self[keyPath: lifted].take() else { return }
        if let remaining = pause {
            // The occurrences since the earlier start are decided when the remaining pause ends.
            ownPause?.since = min(remaining.since, endedPause.since)
            schedulerPause?.since = min(remaining.since, endedPause.since)
            return
        }
        if !isCatchingUp { settled = max(settled, now) }
        if !isCatchingUp, !isRetired {
            // Occurrences that were due before the pause follow the usual policies.
            if isAtConcurrencyLimit {
                applyOverlapPolicy(by: nil, at: endedPause.since, by: timetable)
            } else {
                processDueOccurrences(at: endedPause.since, by: timetable)
            }
            omitDueOccurrences(because: .paused, at: now, by: timetable)
        }
    }

    /// Requests that the ledger adopt the live workers' definition as soon as they all agree on one.
    mutating func adoptDefinitionOfWorkers(at now: UnixTime) {
        adoptionWish = adoptionWish ?? now
    }

    /// Adds a backfill, which reruns the occurrences of a range in order while nothing else is due.
    ///
    /// - Parameter former: The earlier run with this key in the run history, which makes the request a duplicate.
    /// - Returns: The number of occurrences to rerun, or nil if the key was already used.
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
        let isInProgress = open.contains { $0.occurrence.identifier.hasPrefix("backfill/\(key)/") }
        guard former == nil, !isInProgress, !backfills.contains(where: { $0.key == key }) else { return nil }
        let backfill = Backfill(
            key: key,
            position: timetable.position(at: start - .milliseconds(1)),
            end: end,
            pace: pace.milliseconds,
            nextStart: now
        )
        backfills.append(backfill)
        return backfill.remainingCount(by: timetable)
    }

    /// Returns the number of occurrences that remain in all backfills.
    func backfillCount(by timetable: Timetable) -> Int {
        backfills.reduce(0) { $0 + $1.remainingCount(by: timetable) }
    }
}

extension TaskRecord {
    /// Ends the waiting runs, and asks the workers of the running ones to stop; none is retried.
    mutating func cancel(_ occurrence: String?, at now: UnixTime) -> [RunRecord] {
        let chosen: [Int] = open.indices.filter { occurrence == nil || open[$0].occurrence.identifier == occurrence }
        for index in chosen {
            open[index].isOnlyAttempt = true
            open[index].isCancelRequested = true
        }
        let runs: [RunRecord] = chosen.map { open[$0] }
        for run in runs where run.state == .waiting { end(run, as: .cancelledByOperator, at: now) }
        return runs
    }
}

extension TaskRecord.Backfill {
    fileprivate func remainingCount(by timetable: Timetable) -> Int {
        let afterEnd = SchedulePosition(time: end + .milliseconds(1))
        guard let next = next(by: timetable), let last = timetable.previous(before: afterEnd) else { return 0 }
        return timetable.count(from: next, through: last)
    }
}
