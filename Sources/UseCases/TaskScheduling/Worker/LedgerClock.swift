// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The clock of the ledger, as a worker can tell it between two answers.
///
/// It is never ahead of the ledger's, as far as the last answers show: what a worker begins by it is not refused as too early.
/// The wall clock of the worker's host plays no part.
struct LedgerClock: Sendable {
    /// What the ledger's clock shows at a moment of the continuous clock, at least and at most.
    private struct Reading {
        var moment: ContinuousClock.Instant
        var earliest: UnixTime
        var latest: UnixTime

        func moved(to other: ContinuousClock.Instant) -> Reading {
            let passed = other - moment
            return Reading(moment: other, earliest: earliest + passed, latest: latest + passed)
        }
    }

    private var reading: Reading?

    /// Takes the time that stood in an answer.
    ///
    /// - Returns: whether this is the first answer, or the clock was set since the last one.
    @discardableResult
    mutating func observe(
        _ time: UnixTime,
        asked: ContinuousClock.Instant,
        answered: ContinuousClock.Instant
    ) -> Bool {
        let latest = time + (answered - asked) + .milliseconds(1)
        let new = Reading(moment: answered, earliest: time, latest: latest)
        guard let old = reading?.moved(to: answered), old.earliest <= new.latest, new.earliest <= old.latest else {
            reading = new
            return true
        }
        reading = Reading(
            moment: answered,
            earliest: max(old.earliest, new.earliest),
            latest: min(old.latest, new.latest)
        )
        return false
    }

    /// What the ledger's clock shows at least; nil before the first answer.
    func time(at moment: ContinuousClock.Instant) -> UnixTime? {
        reading.map { $0.moved(to: moment).earliest }
    }

}

/// Tells when a run ends by a ledger whose clock may have been set forward since the run began.
///
/// Else all times up to what the clock shows would be left out, as if the task had still been running.
struct RunClock: Sendable {
    private let start: UnixTime?
    private let asked: ContinuousClock.Instant
    private let runtime: Runtime

    /// - Parameter asked: when the worker asked the ledger for the run.
    init(_ run: RunRecord, asked: ContinuousClock.Instant, _ runtime: Runtime) {
        start = run.startTime
        self.asked = asked
        self.runtime = runtime
    }

    /// The end of the run, if it is recorded when the ledger shows this time.
    ///
    /// - Parameter returned: when the body returned; nil if it is still running.
    func end(_ time: UnixTime, returned: ContinuousClock.Instant? = nil) -> UnixTime {
        guard let start else { return time }
        return min(time, start + ((returned ?? runtime.now()) - asked))
    }
}

/// Whether clocks allow a worker to start tasks.
enum ClockVerdict: Error, Hashable {
    case fit
    /// The worker's host shows another time than the others and the ledger: what it runs would take a wrong date for today.
    case workerIsApart(by: Duration)
    /// The ledger shows another time than most workers, so that tasks would start at wrong times.
    case ledgerIsApart(by: Duration)

    /// Judges by how far the clocks of all hosts are ahead of the ledger's.
    ///
    /// - Parameters:
    ///   - own: that of the worker that is judged.
    ///   - all: those of all workers, this one included.
    init(own: Duration, all: [Duration], tolerance: Duration) {
        let sorted = all.sorted()
        // Half of the workers are not most of them: of two in the middle, the one counts that is nearer to the ledger.
        let middle = sorted.isEmpty ? [] : [sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2]]
        let median = middle.min { abs($0) < abs($1) } ?? own
        // Of one worker and the ledger, either may be wrong.
        if all.count > 1, abs(median) > tolerance {
            self = .ledgerIsApart(by: median)
        } else if abs(own) > tolerance {
            self = .workerIsApart(by: own)
        } else {
            self = .fit
        }
    }
}

private func abs(_ duration: Duration) -> Duration { duration < .zero ? .zero - duration : duration }
