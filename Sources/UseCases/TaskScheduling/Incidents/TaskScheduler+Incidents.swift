// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock

/// The detection of incidents after each heartbeat, and the reporting of those assigned to this process.
extension TaskScheduler {
    /// Checks this worker's running tasks, and all overdue tasks, for incidents and lost runs.
    func reviewTasks() async throws {
        let tasks: LedgerTasks = try await read(.overdue(by: .seconds(2), and: view.runningTasks))
        for (id, record) in tasks.records.sorted(by: { $0.key < $1.key }) where !isDraining {
            var reviewed: TaskRecord = record
            review(&reviewed, at: tasks.now, by: try? timetables.timetable(of: id, record))
            if reviewed != record {
                _ = try await decide(about: id) { [self] record, now, timetable in
                    review(&record, at: now, by: try? timetable())
                }
            }
            // No worker reserves a task that is retired or lacks a fit worker.
            if record.undeliveredSuccesses != nil { try await deliverSuccesses(of: id) }
            guard view.isExcluded(id) || isAtConcurrencyLimit else { continue }
            // If no worker can reserve the task, its lost run would go undetected and block an edited line forever.
            for holder in record.open.compactMap(\.holder) where !view.isOwn(holder.attemptIdentifier) {
                try await detectLostRun(for: holder, of: id, waiting: .never)
            }
        }
    }

    private func review(_ record: inout TaskRecord, at now: UnixTime, by timetable: Timetable?) {
        guard let timetable else { return }
        // A worker that has the task should report the outage, because it knows the task's mail recipient.
        if task(named: record.name) != nil || view.isOrphaned(record) { record.recordOutage(at: now, by: timetable) }
        record.recordHang(ownAttempts: view.ownAttempts, at: now, by: timetable)
    }

    /// Reports the incidents that are assigned to this process and not yet reported.
    ///
    /// Callers pass all stored incidents, because the response to the update that opened one can be lost.
    func report(_ incidents: [ScheduleIncident]) {
        for incident in incidents where incident.reporter == reporter && view.markReported(incident) {
            metrics.count(incident)
            logger.error(
                "jobs did not run",
                metadata: ["subject": "\(incident.subject)", "reason": "\(incident.reason)"]
            )
            incidentHub.emit(incident)
        }
    }
}
