// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The part of a reconciliation that adds, renames, restores and retires tasks.
extension Reconciliation {
    private typealias Line = LinePairing.Line

    /// A task that this deploy may add.
    private struct Arrival {
        let task: ScheduledTask
        let offer: SchedulerState.FirstOffer
    }

    /// Adds the new tasks to the ledger, and retires the crontab tasks that no live worker has.
    ///
    /// - Parameters:
    ///   - deployment: The pending ledger update, which already has the changes to existing tasks.
    ///   - records: The records before those changes.
    ///   - rescheduled: The existing tasks that have a new schedule; a new task may take over their old times.
    ///   - outcome: The result so far, which has the differences of the existing tasks.
    func admitNewTasks(
        to deployment: inout Deployment,
        from records: [String: TaskRecord],
        beside rescheduled: [(id: String, candidate: Candidate)],
        _ outcome: inout Outcome
    ) {
        let now: UnixTime = deployment.now
        let arrivals: [Arrival] = arrivals(in: deployment, &outcome)
        let absent: [Line] = lines(leavingIDs, records)
        let hidden: Set<String> = Set(
            absent.filter { line in
                liveOffers.contains { worker in line.source.map(worker.offer.mayHaveInUnreadFile) == true }
            }.map(\.key)
        )
        let offers: [SchedulerState.FirstOffer] =
            arrivals.map(\.offer) + rescheduled.map { firstOffer(of: $0.candidate, in: deployment) }
        let pairing: LinePairing = pair(arrivals.map { Line($0.task) }, offers, absent, hidden, records)
        let unmatched: Set<String> = Set(pairing.unmatchedAddedLines.map(\.key))
        let former: FormerLines = FormerLines(pairing.unmatchedRemovedLines, records, files: load.files)
        let moved: FormerLines = movedLines(rescheduled.map(\.id), since: offers.map(\.time).min(), deployment, records)

        for (id, candidate) in rescheduled {
            let offered: UnixTime = firstOffer(of: candidate, in: deployment).time
            deployment.records[id]?.skipWork(
                of: former.summary(for: Line(candidate.task)),
                keepsSchedule: false,
                offered: offered,
                at: now,
                by: timetable(of: candidate.task, seed: records[id]?.seed ?? id)
            )
        }
        var continued: Set<String> = []
        var seeds: Set<String> = []
        for arrival in arrivals {
            let line: Line = Line(arrival.task)
            var summary: FormerLines.Summary = former.summary(for: line)
            let isUnmatched: Bool = unmatched.contains(line.key)
            if isUnmatched, let running = summary.running {
                let reason: String = "it waits, because \(running), of which it may be an edit, is still running"
                outcome.differences[line.key] = Difference(
                    kind: .awaitingOthers,
                    reason: reason,
                    since: arrival.offer.time
                )
                continue
            }
            let id: String =
                pairing.continuedIDs[line.key]
                ?? snapshot.freeIdentifier(for: line.key) { deployment.records[$0] != nil }
            let previous: TaskRecord? = records[id]
            if let time = previous?.retirement?.time, time >= arrival.offer.time { summary.addRetirement(at: time) }
            var record: TaskRecord = admit(
                arrival,
                as: id,
                previous,
                after: isUnmatched ? summary : nil,
                in: deployment
            )
            let timetable: Timetable = timetable(of: arrival.task, seed: record.seed ?? id)
            let keepsSchedule: Bool =
                isUnmatched ? summary.sameSchedule != nil : previous?.definition.schedule == record.definition.schedule
            if isUnmatched {
                record.takePause(of: summary, restoring: previous?.name, at: now)
            } else if let previous, let pause = previous.ownPause, previous.name != record.name,
                previous.source?.commandHash != record.source?.commandHash
            {
                // Only its schedule links the line to the paused job, so it may be another.
                record.reportPause(takenFrom: [(previous.name, pause.note)], at: now)
            }
            if !keepsSchedule || isUnmatched || previous?.source?.commandHash != record.source?.commandHash {
                record.skipWork(
                    of: summary,
                    keepsSchedule: keepsSchedule,
                    offered: arrival.offer.time,
                    at: now,
                    by: timetable
                )
            }
            if isUnmatched {
                // A line that stays is another job, so skipping its former times is a miss.
                record.skipWork(
                    of: moved.summary(for: line),
                    keepsSchedule: false,
                    offered: arrival.offer.time,
                    at: now,
                    by: timetable
                )
            }
            if previous == nil, let seed = record.seed { seeds.insert(seed) }
            if record.ownPause != nil { outcome.pausedTaskIDs.append(id) }
            deployment.records[id] = record
            continued.insert(id)
        }
        for line in absent where !continued.contains(line.key) && !hidden.contains(line.key) {
            guard let record = records[line.key] else { continue }
            deployment.records[line.key]?.retire(
                in: snapshot.state.version + 1,
                // A new line that starts from this cursor catches up in its place.
                removal: seeds.contains(record.seed ?? line.key)
                    ? record.cursor.time : removalTime(of: record, at: now),
                at: now,
                by: timetable(of: line.key, record)
            )
        }
    }

    /// Returns the new tasks that wait for no other worker, sorted by name.
    private func arrivals(in deployment: Deployment, _ outcome: inout Outcome) -> [Arrival] {
        var holders: [String: String] = [:]
        for (id, holder) in tasksNotLoaded { holders[snapshot.records[id]?.name ?? id] = holder }
        return newTasks.filter { !rollout.waitingNames.contains($0.task.name) }.compactMap { candidate in
            let arrival: Arrival = Arrival(task: candidate.task, offer: firstOffer(of: candidate, in: deployment))
            guard let holder = holders[candidate.task.name] else { return arrival }
            let reason: String = "it waits, because \(holder) has another line with this name"
            outcome.differences[candidate.task.name] = Difference(
                kind: .awaitingOthers,
                reason: reason,
                since: arrival.offer.time
            )
            return nil
        }.sorted { $0.task.name < $1.task.name }
    }

    /// Returns the time until which a removed line should have run.
    private func removalTime(of record: TaskRecord, at now: UnixTime) -> UnixTime {
        // One second is subtracted because a worker may have been about to start an occurrence at the reload.
        holderCount(of: record.name) > 0 || !newTasks.isEmpty ? now : now - (load.age + elapsed + .seconds(1))
    }

    /// Summarises the lines that stay with a new schedule, whose former times a new line may have taken.
    private func movedLines(
        _ rescheduled: [String],
        since offered: UnixTime?,
        _ deployment: Deployment,
        _ records: [String: TaskRecord]
    ) -> FormerLines {
        guard let offered, !newTasks.isEmpty else { return FormerLines([], [:], files: []) }
        // A new task that had to wait must also consider the changes that took effect during its wait.
        var moved: [String: TaskRecord] = snapshot.records.filter { !$1.isRetired && $1.settled > offered }
        for id in rescheduled {
            moved[id] = records[id]
            // Occurrences that a schedule change queues will run too, so they count as handled.
            let queued: UnixTime? = deployment.records[id]?.open.filter(\.canBeOmitted).map(\.occurrence.time).max()
            if let queued, moved[id]?.cursor.time ?? queued < queued {
                moved[id]?.cursor = SchedulePosition(time: queued)
            }
        }
        return FormerLines(lines(moved.keys.sorted(), moved), moved, files: load.files)
    }

    private func lines(_ identifiers: [String], _ records: [String: TaskRecord]) -> [Line] {
        identifiers.compactMap { id in records[id].map { Line(id, $0) } }
    }

    /// Pairs the added lines with the removed ones, including those retired since an added line was first offered.
    private func pair(
        _ arrivals: [Line],
        _ offers: [SchedulerState.FirstOffer],
        _ absent: [Line],
        _ hidden: Set<String>,
        _ records: [String: TaskRecord]
    ) -> LinePairing {
        let time: UnixTime? = offers.map(\.time).min()
        let version: Int? = offers.map(\.version).min()
        let retired: [(id: String, retirement: TaskRecord.Retirement)] = records.compactMap { id, record in
            record.retirement.map { (id, $0) }
        }.sorted {
            ($0.retirement.version, $0.retirement.time, $0.id) > ($1.retirement.version, $1.retirement.time, $1.id)
        }
        let recent: [String] = retired.filter {
            $0.retirement.version > version ?? .max
                || max($0.retirement.time, records[$0.id]?.cursor.time ?? $0.retirement.time) >= time
                    ?? Schedule.endOfTime
        }.map(\.id)
        return LinePairing(
            arrivals,
            leavers: absent + lines(recent, records),
            retired: lines(retired.map(\.id), records),
            hidden: hidden
        )
    }

    /// Returns the record of an added task; unless it continues a line that leaves, it starts where the former lines stop.
    private func admit(
        _ arrival: Arrival,
        as id: String,
        _ previous: TaskRecord?,
        after former: FormerLines.Summary?,
        in deployment: Deployment
    ) -> TaskRecord {
        let task: ScheduledTask = arrival.task
        let offered: UnixTime = min(arrival.offer.time, former?.sameSchedule?.cursor ?? arrival.offer.time)
        let seed: String? = previous == nil ? former?.sameSchedule?.seed : previous?.seed
        let new: Timetable = timetable(of: task, seed: seed ?? id)
        let start: UnixTime = task.source == nil ? deployment.now : offered
        var record: TaskRecord = previous ?? TaskRecord(task.definition, revision: task.revision, at: start, by: new)
        record.seed = seed
        record.schedulerPause = deployment.state.pause
        if let previous {
            let old: Timetable? = timetable(of: id, previous)
            record.restore(to: task.definition.schedule, offered: offered, at: deployment.now, by: old)
            record.adopt(
                task.definition,
                revision: task.revision,
                line: task.source.map { ($0, offered) },
                at: deployment.now,
                by: previous.isRetired ? nil : old,
                replacedBy: new
            )
            let names: [String] = previous.formerNames.filter { $0 != previous.name } + [previous.name]
            record.formerNames = names.filter { $0 != task.name }.suffix(10)
        }
        record.name = task.name
        record.source = task.source
        record.arrival = snapshot.state.version + 1
        return record
    }
}
