// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The periods in which this worker's heartbeat was overdue.
///
/// The ledger may have been down then, so the silence of another worker in them does not show that it is gone.
struct HeartbeatGaps: Sendable {
    private var gaps: [Range<UnixTime>] = []
    private var previous: UnixTime?

    mutating func recordHeartbeat(at now: UnixTime, interval: Duration) {
        gaps.removeAll { $0.upperBound > now + interval || now - $0.upperBound > LedgerWorkers.longestAgeForWorkers }
        // Jitter and latency do not delay a heartbeat that much.
        if let previous, now - previous > interval * 1.5 { gaps.append(previous + interval..<now) }
        previous = now
    }

    /// The total length of the gaps after a time.
    func duration(since time: UnixTime) -> Duration {
        gaps.reduce(.zero) { $0 + max(.zero, $1.upperBound - max($1.lowerBound, time)) }
    }
}
