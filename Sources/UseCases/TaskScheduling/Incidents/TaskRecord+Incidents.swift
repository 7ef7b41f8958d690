// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Decides where an incident begins and ends.
extension TaskRecord {
    private static let hour: Duration = .seconds(3_600)

    func isOpen(_ incident: ScheduleIncident, at now: UnixTime) -> Bool {
        switch incident.kind {
        case .hung: return open.contains { $0.state == .running && $0.occurrence == incident.occurrence }
        case .missed:
            let end: UnixTime = incident.end ?? incident.time
            let isRecent: Bool = now - max(end, incident.time) < Self.hour
            // The edit that replaces a line can itself cause a miss, and no later run will close it.
            if retirement?.successor != nil || retirement?.time == incident.time {
                return isRecent && operatorPause == nil
            }
            return pause == nil && (isRecent || (previousSuccess ?? end) <= end)
        case .rejected, .blocked, .timeZone: return incident.end == nil
        }
    }

    /// Records missed occurrences; those that closely follow others continue their incident.
    mutating func noteMisses(among entries: [AccountEntry], of task: String, at now: UnixTime, by timetable: Timetable)
    {
        for case .omission(let omission) in entries where omission.reason == .missed {
            if let index = incidents?.lastIndex(where: { $0.kind == .missed }), let end = incidents?[index].end,
                omission.first.time - end < Self.hour,
                timetable.first(10, after: timetable.place(at: end)).last?.time ?? end >= omission.first.time
            {
                incidents?[index].end = max(end, omission.last.time)
            } else {
                let reason: String = "no worker could start it in time, beginning with \(omission.first)"
                add(
                    ScheduleIncident(
                        kind: .missed,
                        subject: task,
                        time: now,
                        reason: reason,
                        occurrence: omission.first,
                        end: omission.last.time
                    )
                )
            }
        }
    }

    /// Records an outage that still lasts; the history shows it only after the next claim.
    mutating func noteOutage(of task: String, at now: UnixTime, by timetable: Timetable) {
        guard pause == nil, !isFull, let start = nextStart(by: timetable), now - start > .seconds(15) else { return }
        var noted: TaskRecord = self
        noted.noteMisses(among: undecided(at: now, by: timetable), of: task, at: now, by: timetable)
        if noted.incidents?.last?.identity != incidents?.last?.identity { incidents = noted.incidents }
    }

    /// Records a run that has held up three occurrences and is unusually long, or has held one up for an hour.
    ///
    /// Only its own worker knows that it still runs.
    mutating func noteHang(of task: String, ownAttempts: Set<String>, at now: UnixTime, by timetable: Timetable) {
        guard isFull, operatorPause == nil, !timetable.countsFromEnd,
            let run = open.first(where: { $0.state == .running }),
            let holder = run.holder, let start = run.startTime, ownAttempts.contains(holder.attemptIdentifier),
            incidents?.contains(where: { $0.kind == .hung && $0.occurrence == run.occurrence }) != true
        else { return }
        let blocked: [UnixTime] = timetable.first(3, after: timetable.place(at: max(start, cursor.time))).map(
            timetable.due
        ).filter { $0 <= now }
        guard let first = blocked.first else { return }
        var usual: Duration = .seconds(5)
        if let last, last.state == .succeeded, let began = last.startTime, let ended = last.endTime {
            usual = max(usual, ended - began)
        }
        guard now - first >= Self.hour || blocked.count == 3 && now - start > usual * 2 else { return }
        let reason: String =
            "its run on \(holder.worker) began at \(start), and keeps later ones from starting; cancel it, or set a time limit"
        add(ScheduleIncident(kind: .hung, subject: task, time: now, reason: reason, occurrence: run.occurrence))
    }

    /// Opens the problems of a worker, and closes those that no worker had at the time of its heartbeat.
    mutating func note(_ problems: [WorkerProblem], announced: Set<String>, at time: UnixTime) {
        var all: [ScheduleIncident] = incidents ?? []
        var known: Set<String> = []
        for (index, incident) in all.enumerated() where incident.end.map({ $0 >= time }) ?? true {
            let key: String = incident.key ?? ""
            known.insert(key)
            if incident.end == nil, incident.time < time, !announced.contains(key) { all[index].end = time }
        }
        all += problems.filter { !known.contains($0.key) }.map {
            ScheduleIncident(kind: $0.kind, subject: $0.subject, time: time, reason: $0.reason, key: $0.key)
        }
        incidents = all.enumerated().filter { $1.end == nil || $0 >= all.count - 100 }.map(\.element)
    }

    mutating func claimIncidents(for reporter: String) {
        for index in (incidents ?? []).indices where incidents?[index].reporter == nil {
            incidents?[index].reporter = reporter
        }
    }

    mutating func purgeIncidents(olderThan retention: Duration, at now: UnixTime) {
        let kept: [ScheduleIncident] = (incidents ?? []).filter {
            now - ($0.end ?? $0.time) < retention || isOpen($0, at: now)
        }
        incidents = kept.isEmpty ? nil : kept
    }

    private mutating func add(_ incident: ScheduleIncident) { incidents = ((incidents ?? []) + [incident]).suffix(10) }
}
