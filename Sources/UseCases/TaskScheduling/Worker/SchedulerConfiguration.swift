// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The times of a ``TaskScheduler``.
///
/// All workers of a scheduler should agree on them.
public struct SchedulerConfiguration: Hashable, Sendable {
    /// How long the lock of a task outlives a worker that died; 5 s by default.
    ///
    /// A task that was running there is run again, or given up, after that time. At most the maximum TTL of the client.
    public var lockTTL: Duration = .seconds(5)

    /// How long before the end of its lock a run is cancelled that cannot be renewed: the time that your work needs to stop.
    ///
    /// At most half of the TTL; nil for 20 ms or 1 % of the TTL, whichever is more.
    public var cancellationMargin: Duration?

    /// How often a worker tells the ledger that it is alive, and reads what has changed; 5 s by default, 15 minutes
    /// at most.
    public var reportInterval: Duration = .seconds(5)

    /// How far clocks may be apart; 5 s by default.
    ///
    /// Tasks start by the clock of the ledger. A worker whose host shows another time leaves them to others, as they might take a
    /// wrong date for today. If most hosts agree on another time than the ledger's, no task starts until its clock is right.
    public var clockTolerance: Duration = .seconds(5)

    /// For how long the ledger tells what became of a time at which a task was due; 30 days by default.
    ///
    /// Every few minutes, one of the workers deletes what is older. What runs or waits stays.
    public var accountLife: Duration = .seconds(30 * 86_400)

    /// How many runs this worker has in progress at most; unlimited by default.
    ///
    /// Further tasks wait in order, within their catch-up time, or run on other workers.
    public var maximumConcurrentRuns: Int?
    /// How long the thread pool may be blocked before a run without a time limit loses its lock; 10 minutes by default.
    ///
    /// It is long because the run itself may be doing the blocking, and would be repeated by another worker.
    public var stallTimeout: Duration = .seconds(600)

    /// For how long a worker keeps the lock of a run that has ended while the ledger cannot be told so: behind the life of the lock.
    package var patienceWithLedger: Duration = .seconds(60)

    /// The defaults.
    public init() {}

    /// Creates settings in which each omitted argument keeps its default.
    public init(
        lockTTL: Duration? = nil,
        cancellationMargin: Duration? = nil,
        reportInterval: Duration? = nil,
        clockTolerance: Duration? = nil,
        accountLife: Duration? = nil,
        maximumConcurrentRuns: Int? = nil,
        stallTimeout: Duration? = nil
    ) {
        if let lockTTL { self.lockTTL = lockTTL }
        self.cancellationMargin = cancellationMargin
        if let reportInterval { self.reportInterval = reportInterval }
        if let clockTolerance { self.clockTolerance = clockTolerance }
        if let accountLife { self.accountLife = accountLife }
        self.maximumConcurrentRuns = maximumConcurrentRuns
        if let stallTimeout { self.stallTimeout = stallTimeout }
    }

    /// After how many reports that did not come a worker counts as gone.
    static let missedReports = 3

    func validate() throws(ScheduleError) {
        guard maximumConcurrentRuns ?? 1 > 0 else {
            throw ScheduleError(.invalidArgument, "at least one concurrent run must be allowed")
        }
        guard lockTTL > .zero, reportInterval > .zero, clockTolerance > .zero, accountLife > .zero, stallTimeout > .zero
        else {
            throw ScheduleError(.invalidArgument, "the times of a scheduler must be longer than 0")
        }
        guard (.zero...lockTTL / 2).contains(cancellationMargin ?? .zero) else {
            throw ScheduleError(
                .invalidArgument,
                "the cancellation margin must be at most half of the TTL of the locks"
            )
        }
        // The others would forget what this worker said before it says it again.
        guard reportInterval * Self.missedReports < LedgerWorkers.longestAgeForWorkers else {
            throw ScheduleError(.invalidArgument, "the heartbeat interval (reportInterval) must be at most 15 minutes")
        }
    }
}
