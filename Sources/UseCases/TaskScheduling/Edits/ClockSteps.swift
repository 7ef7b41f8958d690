// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The steps in a worker's estimate of the ledger's time, by which the times of its crontab loads must move.
///
/// The estimate steps when the ledger's clock is set, and when that clock replaces the host's at the first reading.
struct ClockSteps: Sendable {
    /// The sum of all steps.
    private(set) var total: Duration = .zero
    private var previous: (ledger: UnixTime?, host: UnixTime, instant: ContinuousClock.Instant)?
    /// The latest step of the ledger's clock, and the time that it would have shown without it.
    private var latest: (step: Duration, timeBefore: UnixTime)?
    /// Drift and latency move the estimate by less.
    static let noise: ClosedRange<Duration> = Duration.seconds(-1)...Duration.seconds(1)

    /// Returns the step since the previous call.
    mutating func observe(ledger: UnixTime?, host: UnixTime, at instant: ContinuousClock.Instant) -> Duration {
        defer { previous = (ledger, host, instant) }
        guard let previous else { return .zero }
        let elapsed: Duration = instant - previous.instant
        let expected: UnixTime = (previous.ledger ?? previous.host) + elapsed
        let step: Duration = (ledger ?? host) - expected
        if previous.ledger != nil {
            // If both clocks moved forward, the continuous clock has stood still, as in a paused virtual machine.
            let isPause: Bool = step > .zero && Self.noise.contains(host - (previous.host + elapsed) - step)
            guard !Self.noise.contains(step), !isPause else { return .zero }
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
