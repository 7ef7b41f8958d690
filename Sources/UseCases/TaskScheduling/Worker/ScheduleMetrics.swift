// SPDX-License-Identifier: Apache-2.0

import Metrics
import Redlock

/// What is counted and shown of a worker, in the names that monitoring sees.
struct ScheduleMetrics: Sendable {
    private let scheduler: String
    /// How much later than due attempts begin.
    private let lateness: Timer
    /// How far the clock of the host is ahead of the ledger's, in seconds.
    private let clockOffset: Gauge
    /// Whether tasks can start on this worker: 1, or 0 while it stands aside.
    private let ready: Gauge

    init(scheduler: String) {
        self.scheduler = scheduler
        let dimensions = [("scheduler", scheduler)]
        lateness = Timer(label: "redlock_schedule_lateness_seconds", dimensions: dimensions)
        clockOffset = Gauge(label: "redlock_schedule_clock_offset_seconds", dimensions: dimensions)
        ready = Gauge(label: "redlock_schedule_ready", dimensions: dimensions)
    }

    func started(_ run: RunRecord) {
        if let late = run.lateness { lateness.recordNanoseconds(late.nanoseconds) }
    }

    func ended(_ run: RunRecord, of task: String) {
        count("redlock_schedule_runs", task, ("outcome", run.state.rawValue))
    }

    func omitted(_ omission: Omission, of task: String) {
        count("redlock_schedule_omissions", task, ("reason", omission.reason.rawValue), by: omission.count)
    }

    func count(_ incident: ScheduleIncident) {
        let dimensions: [(String, String)] = [("scheduler", scheduler), ("kind", incident.kind.rawValue)]
        Counter(label: "redlock_schedule_incidents", dimensions: dimensions).increment()
    }

    func clockIsAhead(by offset: Duration) {
        clockOffset.record(offset / .seconds(1))
    }

    func isReady(_ isReady: Bool) {
        ready.record(isReady ? 1 : 0)
    }

    private func count(_ label: String, _ task: String, _ dimension: (String, String), by number: Int = 1) {
        Counter(label: label, dimensions: [("scheduler", scheduler), ("task", task), dimension]).increment(by: number)
    }
}
