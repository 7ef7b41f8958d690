// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The state that the ledger stores for a scheduler, apart from its tasks.
package struct SchedulerState: Hashable, Sendable, Codable {
    struct FirstOffer: Hashable, Sendable, Codable {
        var time: UnixTime
        /// The version of the scheduler's state at that time.
        var version: Int
    }

    /// A random ID chosen by the first worker, which with `generation` identifies the ledger on the lock servers.
    var identifier: String?
    /// The time, in milliseconds, at which the ledger was last declared to replace all others.
    var generation: Int64 = 0
    /// A counter that increases whenever a task is renamed, redefined or retired, or a home or the pause changes.
    var version: Int = 0
    /// The first offer of each definition that is not yet in effect, by task name and digest.
    var firstOffers: [String: [String: FirstOffer]] = [:]
    /// The worker that starts the lines of each crontab, by ``TaskRecord/homeKey``.
    var homes: [String: String]?
    /// The time since which no worker has had a task that is defined in code, by task ID.
    var unofferedSince: [String: UnixTime]?
    /// The pause of the whole scheduler, which every task copies.
    var pause: TaskRecord.Pause?
    /// The incidents about files, hosts and the ledger.
    var incidents: [ScheduleIncident] = []

    /// Opens incidents for a worker's problems, and closes those that no live worker announces.
    mutating func updateIncidents(
        _ problems: [WorkerProblem],
        announced: Set<String>,
        by reporter: String,
        at now: UnixTime
    ) {
        for (index, incident) in incidents.enumerated() where incident.end == nil {
            if !announced.contains(incident.key ?? "") { incidents[index].end = now }
        }
        let open: Set<String?> = Set(incidents.filter { $0.end == nil }.map(\.key))
        incidents += problems.filter { !open.contains($0.key) }.map {
            ScheduleIncident(
                kind: $0.kind,
                subject: $0.subject,
                time: now,
                reason: $0.reason,
                reporter: reporter,
                key: $0.key
            )
        }
        incidents = incidents.enumerated().filter { $1.end == nil || $0 >= incidents.count - 100 }.map(\.element)
    }
}

/// A scheduler's state and some of its tasks, which a ledger changes in one transaction.
package struct Deployment: Sendable {
    let now: UnixTime
    var state: SchedulerState
    /// The records by task ID; unknown and unreadable tasks are absent.
    package var records: [String: TaskRecord]
    /// The IDs whose records are to be deleted.
    var deletions: Set<String> = []

    /// Completes the update of each of the given records.
    mutating func completeUpdates(of identifiers: [String], by timetables: TimetableCache) {
        for id in identifiers {
            guard let record = records[id] else { continue }
            records[id]?.completeUpdate(at: now, by: try? timetables.timetable(of: id, record))
        }
    }
}
