// SPDX-License-Identifier: Apache-2.0

import TaskScheduling

/// Decides when a worker reports that it stands aside or has recovered, and when it sends its heartbeat.
///
/// It needs neither the ledger nor the lock servers, because their outage is what it reports.
struct ReadinessWatch {
    enum Report: Equatable {
        case standingAside(reason: String)
        case recovered(after: Duration)
        case heartbeat
    }

    private static let interval: Duration = .seconds(60)

    private var outage: (reason: String, since: ContinuousClock.Instant, isReported: Bool)?
    private var recovery: Duration?
    /// The time of the next heartbeat; nil until the worker is first ready.
    private var nextHeartbeat: ContinuousClock.Instant?

    mutating func record(_ event: ScheduleEvent, at now: ContinuousClock.Instant) {
        switch event {
        case .standingAside(_, let reason):
            outage = outage ?? (reason, now, false)
        case .ready:
            if let ended = outage.take(), ended.isReported { recovery = now - ended.since }
            nextHeartbeat = nextHeartbeat ?? now
        default: break
        }
    }

    /// Returns the reports that have become due.
    mutating func reports(at now: ContinuousClock.Instant) -> [Report] {
        var reports: [Report] = recovery.take().map { [.recovered(after: $0)] } ?? []
        if let (reason, since, isReported) = outage {
            guard !isReported, now - since >= Self.interval else { return reports }
            outage?.isReported = true
            reports.append(.standingAside(reason: reason))
        } else if let due = nextHeartbeat, now >= due {
            nextHeartbeat = now + Self.interval
            reports.append(.heartbeat)
        }
        return reports
    }
}
