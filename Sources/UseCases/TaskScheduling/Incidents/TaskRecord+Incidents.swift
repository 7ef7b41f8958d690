// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The rules that open and close a task's incidents.
extension TaskRecord {
    private static let hour: Duration = .seconds(3_600)

    func isOpen(_ incident: ScheduleIncident, at now: UnixTime) -> Bool {
        switch incident.kind {
        case .hung: return open.contains { $0.state == .running && $0.occurrence == incident.occurrence }
        case .missed:
            let end: UnixTime = incident.end ?? incident.time
            let isRecent: Bool = now - max(end, incident.time) < Self.hour
            // A retired task has no later run that could close the incident, so it closes after an hour.
            if let retirement { return isRecent && pause == nil && retirement.time <= incident.time }
            return pause == nil && (isRecent || (previousSuccess ?? end) <= end)
        case .blocked: return !isRetired && ownPause.map { $0.since <= incident.time } == true
        case .rejected, .timeZone, .ledger: return false
        }
    }

    /// Opens an incident for missed occurrences, or extends the last one if they follow it closely.
    mutating func recordMisses(among entries: [AccountEntry], at now: UnixTime, by timetable: Timetable) {
        for case .omission(let omission) in entries where omission.reason == .missed {
            if let index = incidents.lastIndex(where: { $0.kind == .missed }), let end = incidents[index].end,
                incidents[index].occurrence?.time ?? end <= omission.first.time, omission.first.time - end < Self.hour,
                timetable.first(10, after: timetable.position(at: end)).last?.time ?? end >= omission.first.time
            {
                incidents[index].end = max(end, omission.last.time)
            } else {
                addMiss(omission, because: "no worker could start it in time", at: now)
            }
        }
    }

    /// Skips the occurrences up to a time during a deploy, which is an incident unless the task is paused.
    mutating func skip(through end: UnixTime, at now: UnixTime, by timetable: Timetable) {
        let count: Int = news.count
        supersede(through: end, by: timetable)
        guard pause == nil, case .omission(let omission)? = news.dropFirst(count).first else { return }
        addMiss(
            omission,
            because: "it was skipped in a deploy, because an earlier line may have done its work",
            at: now
        )
    }

    private mutating func addMiss(_ omission: Omission, because cause: String, at now: UnixTime) {
        let reason: String = "\(cause), beginning with \(omission.first)"
        add(
            ScheduleIncident(
                kind: .missed,
                subject: name,
                time: now,
                reason: reason,
                occurrence: omission.first,
                end: omission.last.time
            )
        )
    }

    /// Opens an incident for an ongoing outage, which the run history shows only after the next claim.
    mutating func recordOutage(at now: UnixTime, by timetable: Timetable) {
        guard !isSuspended, !isAtConcurrencyLimit, let start = nextStart(by: timetable), now - start > .seconds(15)
        else { return }
        var noted: TaskRecord = self
        noted.recordMisses(among: undecided(at: now, by: timetable), at: now, by: timetable)
        if noted.incidents.last?.identity != incidents.last?.identity { incidents = noted.incidents }
    }

    /// Opens an incident for a run that is unusually long and has blocked three occurrences, or one for an hour.
    ///
    /// Only the run's own worker does this, because only it knows that the run is still alive.
    mutating func recordHang(ownAttempts: Set<String>, at now: UnixTime, by timetable: Timetable) {
        guard isAtConcurrencyLimit, pause == nil, !timetable.isFixedDelay,
            let run = open.first(where: { $0.state == .running }),
            let holder = run.holder, let start = run.startTime, ownAttempts.contains(holder.attemptIdentifier),
            !incidents.contains(where: { $0.kind == .hung && $0.occurrence == run.occurrence })
        else { return }
        let blocked: [UnixTime] = timetable.first(3, after: timetable.position(at: max(start, cursor.time))).map(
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
        add(ScheduleIncident(kind: .hung, subject: name, time: now, reason: reason, occurrence: run.occurrence))
    }

    mutating func claimIncidents(for reporter: String) {
        for index in incidents.indices where incidents[index].reporter == nil { incidents[index].reporter = reporter }
    }

    /// Adds an incident, and keeps only the last ten.
    mutating func add(_ incident: ScheduleIncident) { incidents = (incidents + [incident]).suffix(10) }
}
