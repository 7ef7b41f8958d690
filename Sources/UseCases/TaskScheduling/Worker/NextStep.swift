// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a worker does about a task next.
enum NextStep: Hashable, Sendable {
    /// It waits until a time, or for news of the task; nil for news alone.
    case wait(until: UnixTime?)
    /// It reads the record again, as another worker was to begin before this one.
    case look
    /// It takes the lock of that slot, and what is due.
    case claim(slot: Int?)
    /// It waits in line for the lock of a run of another worker, and takes over if that one is gone; up to that time.
    case standBy(slot: Int?, until: UnixTime?)
    /// It tries the lock once, as the workers before this one may be unable to run what is due, or to take over a run.
    case takeOver(slot: Int?)
}

/// What a worker knows when it decides what to do about a task.
struct WorkerOutlook: Sendable {
    var worker: String
    /// One worker can run several occurrences of a task; each of its places has a number.
    var place: Int
    var ranking: WorkerRanking
    /// How long the lock of a run outlives its worker.
    var lockTTL: Duration
    /// What this process runs itself.
    var ownAttempts: Set<String>
    /// What the ledger's clock showed when it was read last.
    var read: UnixTime
    /// What it shows now, at least.
    var now: UnixTime

    /// How much later than the first one a worker tries that has so many before it.
    ///
    /// Four look in time whether the task was started; more would ask the ledger for nothing, the more of them the more often. The
    /// others do so if all of these are gone, or cannot start anything; one after the other, as a crowd would keep servers that are
    /// slow from ever catching up.
    private func delay(ofRank rank: Int) -> Duration {
        switch rank {
        case 0: .zero
        case 1...3: .milliseconds(30 + 10 * (rank - 1))
        default: min(lockTTL, .seconds(5)) * (rank - 3)
        }
    }

    /// What to do about a task.
    func nextStep(for task: String, _ record: TaskRecord, by timetable: Timetable) -> NextStep {
        let start = record.nextStart(by: timetable)
        let takeover = takeover(of: task, record)
        let watch = watch(over: task, record)
        if let takeover, takeover.time <= now { return .takeOver(slot: takeover.slot) }
        /// Waits for a time, in line for the lock of another's run if it is time for that.
        func wait(until end: UnixTime?) -> NextStep {
            let end = [end, takeover?.time].compactMap(\.self).min()
            guard let watch else { return .wait(until: end) }
            return watch.time <= now
                ? .standBy(slot: watch.slot, until: end) : .wait(until: min(watch.time, end ?? watch.time))
        }
        if start == nil, let watch, watch.time <= now { return wait(until: nil) }
        // A run of another worker ends without a message: the record is read again when the task is due next.
        guard let time = start ?? record.nextDue(after: read, by: timetable) else { return wait(until: nil) }
        let isFirstToKnow = start != nil && isFirstToKnow(of: time, record, by: timetable)
        let (turn, rank) =
            isFirstToKnow ? turn(at: time, rank: 0) : firstTurn(at: time, of: task, record, by: timetable)
        guard turn <= now else { return wait(until: turn) }
        // Whether those before this one took their turn shows a record that was read after it.
        guard start != nil, rank == 0 || read >= turn else { return .look }
        let slot = record.nextSlot(by: timetable)
        return rank == 0 ? .claim(slot: slot) : .takeOver(slot: slot)
    }

    /// When it is this worker's turn: at the time at which the task is due next, or a later one if others come first there.
    private func firstTurn(
        at time: UnixTime,
        of task: String,
        _ record: TaskRecord,
        by timetable: Timetable
    ) -> (time: UnixTime, rank: Int) {
        func turn(at time: UnixTime) -> (time: UnixTime, rank: Int) {
            self.turn(at: time, rank: ranking.rank(of: worker, for: "\(task) \(time.milliseconds)"))
        }
        var (first, due) = (turn(at: time), time)
        // With so many times, it is the first one at most of them.
        for _ in 0..<(2 * ranking.workers.count) where first.rank > 0 {
            guard let next = record.nextDue(after: due, by: timetable), next < first.time else { break }
            due = next
            let other = turn(at: next)
            if other.time < first.time { first = other }
        }
        return first
    }

    /// - Returns: when this place takes its turn, and how many try before it.
    private func turn(at time: UnixTime, rank: Int) -> (time: UnixTime, rank: Int) {
        (time + delay(ofRank: rank) + .milliseconds(15 * place), rank + place)
    }

    /// Whether this worker alone may know that the task can start: what waited for the end of a run does so since its end.
    private func isFirstToKnow(of start: UnixTime, _ record: TaskRecord, by timetable: Timetable) -> Bool {
        guard record.last?.holder?.worker == worker else { return false }
        return timetable.countsFromEnd || timetable.next(after: record.cursor).map(timetable.due) != start
    }

    /// From when on it is this worker that waits for the lock of another's run: only the lock shows that its worker is gone.
    ///
    /// The lock outlives its worker, so that nothing is lost by coming later; and most runs have ended by then.
    private func watch(over task: String, _ record: TaskRecord) -> (time: UnixTime, slot: Int?)? {
        let watched = record.open.first { rank(forTakingOver: $0, of: task) == 0 }
        return watched.flatMap { run in run.startTime.map { ($0 + lockTTL / 2, run.holder?.slot) } }
    }

    /// When this worker tries next to take over a run for which another one is the first, and the slot of the run.
    ///
    /// Each comes the more seldom, the more come before it: however many workers there are, the lock is asked for a few times
    /// in the time that it lives.
    private func takeover(of task: String, _ record: TaskRecord) -> (time: UnixTime, slot: Int?)? {
        record.open.compactMap { run in
            guard let rank = rank(forTakingOver: run, of: task), rank > 0, let start = run.startTime else { return nil }
            let period = (lockTTL * (rank + 1)).milliseconds
            // The first time behind the last look: it was not under way any more if another worker had taken it over.
            let count = max(0, (read - start).milliseconds / period) + 1
            return (start + .milliseconds(count * period), run.holder?.slot)
        }.min { $0.time < $1.time }
    }

    /// How many come before this place when a run of another worker is to be taken over; nil if it is none.
    ///
    /// The workers that come next at its time have looked whether it had begun, and know of it.
    private func rank(forTakingOver run: RunRecord, of task: String) -> Int? {
        guard run.state == .running, let holder = run.holder, !ownAttempts.contains(holder.attemptIdentifier) else {
            return nil
        }
        var others = ranking
        if holder.worker != worker { others.workers.remove(holder.worker) }
        return others.rank(of: worker, for: "\(task) \(run.due.milliseconds)") + place
    }
}

extension TaskRecord {
    /// When the task is due next after a moment by its schedule, whatever runs then; nil if it is not.
    fileprivate func nextDue(after moment: UnixTime, by timetable: Timetable) -> UnixTime? {
        guard pause == nil, !timetable.countsFromEnd else { return nil }
        // Jitter may have a time that is past at that moment still be due.
        let places = [cursor, timetable.place(at: moment)]
        return places.compactMap { timetable.next(after: $0).map(timetable.due) }.first { $0 > moment }
    }

    /// From when on a newer occurrence wants the place of a run; nil if none does, or if it can wait.
    func succession(of run: Occurrence, by timetable: Timetable) -> UnixTime? {
        // What was cancelled would not be run again by its backfill.
        guard definition.whileRunning.rule == .cancelOther, run.origin != .backfill else { return nil }
        let newer = open.filter { waiting in
            waiting.state == .waiting && !isHeldBack(waiting) && waiting.occurrence.origin != .backfill
                && waiting.occurrence.time > run.time
        }
        var times = newer.map(\.due)
        if pause == nil, let next = timetable.next(after: cursor) { times.append(timetable.due(next)) }
        return times.min()
    }
}

extension TaskDefinition {
    /// How long a run that was cancelled may go on before it is told that it does not end.
    var grace: Duration { whileRunning.rule == .cancelOther ? .milliseconds(whileRunning.grace) : .seconds(10) }
}
