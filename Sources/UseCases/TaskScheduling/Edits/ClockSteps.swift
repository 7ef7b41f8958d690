// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The steps in a worker's estimate of the ledger's time, by which the times of its crontab loads must move.
///
/// The estimate steps when the ledger's clock is set, and when that clock replaces the host's at the first reading.
/// A pause of the worker's virtual machine counts as a step too: it cannot be distinguished from a correction of all clocks,
/// and a load that is dated too late repeats nothing.
struct ClockSteps: Sendable {
    /// Drift and latency move the estimate by less.
    static let noise: ClosedRange<Duration> = Duration.seconds(-1)...Duration.seconds(1)

    /// The sum of all steps.
    private(set) var total: Duration = .zero
    private var previous: (time: UnixTime, instant: ContinuousClock.Instant, isFromLedger: Bool)?
    /// The latest step of the ledger's clock, and the time that it would have shown without it.
    private var latest: (step: Duration, timeBefore: UnixTime)?

    /// Returns the step since the previous call.
    mutating func observe(_ time: UnixTime, at instant: ContinuousClock.Instant, isFromLedger: Bool) -> Duration {
        defer { previous = (time, instant, isFromLedger) }
        guard let previous else { return .zero }
        let expected: UnixTime = previous.time + (instant - previous.instant)
        let step: Duration = time - expected
        if previous.isFromLedger {
            guard !Self.noise.contains(step) else { return .zero }
            latest = (step, expected)
        }
        total += step
        return step
    }

    /// How much too early the times in another worker's heartbeat are, if the clock was set forward after it.
    func correction(of report: WorkerReport) -> Duration {
        guard let latest, let seen = report.seen, seen <= latest.timeBefore else { return .zero }
        return max(latest.step, .zero)
    }
}
