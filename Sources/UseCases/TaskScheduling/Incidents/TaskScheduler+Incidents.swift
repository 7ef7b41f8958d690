// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock

/// Detects incidents after each heartbeat, and reports those that the ledger assigns to this process.
extension TaskScheduler {
    func watchForIncidents(_ heartbeats: AsyncStream<Heartbeat>) async throws {
        let reporter: String = "\(worker) \(runtime.wallTime().milliseconds)"
        var reported: Set<String> = []
        for await heartbeat in heartbeats {
            do {
                try await recordIncidents(heartbeat, as: reporter)
            } catch let error where isPassing(error) {
                logger.warning("incidents wait for the next heartbeat", metadata: ["reason": "\(error)"])
            }
            // From the records, because the response to a claim can be lost.
            let own: [ScheduleIncident] = view.incidents.filter { $0.reporter == reporter }.sorted {
                $0.identity < $1.identity
            }
            for incident in own where !reported.contains(incident.identity) {
                metrics.count(incident)
                logger.error(
                    "jobs did not run",
                    metadata: ["subject": "\(incident.subject)", "reason": "\(incident.reason)"]
                )
                incidentHub.tell(incident)
            }
            reported = Set(own.map(\.identity))
            // The loops of the tasks report outages, and the next heartbeat retries.
            try? await endAbandonedRuns(heartbeat)
        }
        throw CancellationError()
    }

    private func recordIncidents(_ heartbeat: Heartbeat, as reporter: String) async throws {
        guard !isDraining else { return }
        var records: [String: TaskRecord] = heartbeat.records
        if !heartbeat.problems.isEmpty, records[WorkerProblem.recordName] == nil {
            let task: ScheduledTask = try ScheduledTask("incidents", schedule: .never) { _ in }
            let empty: TaskRecord = TaskRecord(
                task.definition,
                revision: nil,
                at: heartbeat.workers.now,
                by: task.timetable
            )
            try await storage.decide(about: key(of: WorkerProblem.recordName), lookingUp: nil) { record, _ in
                record = record ?? empty
            }
            records[WorkerProblem.recordName] = empty
        }
        let changed: [String] = records.compactMap { name, record in
            var reviewed: TaskRecord = record
            review(&reviewed, of: name, heartbeat, as: reporter, at: heartbeat.workers.now)
            return reviewed.incidents == record.incidents ? nil : name
        }
        for name in changed.sorted() {
            _ = try await decide(about: name) { [self] record, now, _ in
                review(&record, of: name, heartbeat, as: reporter, at: now)
            }
        }
    }

    private func review(
        _ record: inout TaskRecord,
        of name: String,
        _ heartbeat: Heartbeat,
        as reporter: String,
        at now: UnixTime
    ) {
        if name == WorkerProblem.recordName {
            record.note(
                heartbeat.problems,
                announced: Set(heartbeat.live.flatMap(\.problemKeys)),
                at: heartbeat.workers.now
            )
            record.claimIncidents(for: reporter)
        } else if let timetable = try? timetables.timetable(of: name, by: record.definition) {
            let isOwn: Bool = taskSet[name] != nil
            let isAbandoned: Bool = !isOwn && heartbeat.isAbandoned(name)
            // A rejected file is an incident of its own.
            let isExpected: Bool =
                isAbandoned && record.source != nil && heartbeat.scope?.mayHide(record.source) == false
                && heartbeat.scope?.hasRemoved(name, record.source) == false
            if isOwn || isExpected { record.noteOutage(of: name, at: now, by: timetable) }
            record.noteHang(of: name, ownAttempts: view.ownAttempts, at: now, by: timetable)
            // A worker that has the task knows where to send its mail.
            if isOwn || isAbandoned { record.claimIncidents(for: reporter) }
        }
        record.purgeIncidents(olderThan: configuration.accountLife, at: now)
    }

    /// Detects the lost runs of crontab lines that no worker has any more, for which an edited line would wait forever.
    private func endAbandonedRuns(_ heartbeat: Heartbeat) async throws {
        let abandoned: [String: TaskRecord] = heartbeat.records.filter { name, record in
            record.isRunning && heartbeat.isAbandoned(name)
        }
        for (name, record) in abandoned.sorted(by: { $0.key < $1.key }) where !isDraining {
            for holder in record.open.compactMap(\.holder) where !view.ownAttempts.contains(holder.attemptIdentifier) {
                guard try await isFree(lockName(of: name, slot: holder.slot)) else { continue }
                _ = try await decide(about: name) { record, now, _ in
                    record.finish(holder.attemptIdentifier, as: .lost, at: now, by: nil)
                }
            }
        }
    }
}
