// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The timeouts and limits of a ``TaskScheduler``.
///
/// All workers of a scheduler should agree on them.
public struct SchedulerConfiguration: Hashable, Sendable {
    /// The TTL of a task's lock, and thus the takeover time after a worker dies; 5 s by default.
    ///
    /// It must be positive and at most the client's maximum TTL. Runs survive lock server outages of two thirds of it,
    /// so a lower value speeds up takeovers but cancels runs in shorter outages.
    public var lockTTL: Duration = .seconds(5)

    /// The time that a run gets to stop before its lock expires, if the lock cannot be renewed.
    ///
    /// It ranges from zero to half of ``lockTTL``. The default, `nil`, means 1% of the TTL, but at least 20 ms. A
    /// larger margin shortens the outages that a run survives.
    public var cancellationMargin: Duration?

    /// The interval at which a worker sends a heartbeat to the ledger and reads changes; 5 s by default.
    ///
    /// It must be positive and under 20 minutes. A worker counts as dead after three missed heartbeats, so a longer
    /// interval reduces the load on the ledger but delays that detection.
    public var reportInterval: Duration = .seconds(5)

    /// The maximum skew between a worker's clock and the ledger's; 5 s by default, and must be positive.
    ///
    /// Tasks start by the ledger's clock. A worker with more skew starts nothing. If most hosts agree on a time other
    /// than the ledger's, no task starts until the ledger's clock is corrected.
    public var clockTolerance: Duration = .seconds(5)

    /// The retention of the run history; 30 days by default, and must be positive.
    ///
    /// A worker purges older entries every few minutes, except running and waiting runs. Trigger and backfill keys
    /// deduplicate only while their runs are retained.
    public var accountLife: Duration = .seconds(30 * 86_400)

    /// The maximum number of concurrent runs on this worker, at least 1; unlimited (`nil`) by default.
    ///
    /// Further tasks wait in order, within their catch-up time, or run on other workers.
    public var maximumConcurrentRuns: Int?
    /// The time that the thread pool may stall before a run without a time limit loses its lock.
    ///
    /// The default is 10 minutes, and it must be positive. With a low value, a run that blocks threads itself can lose
    /// its lock and be repeated by another worker.
    public var stallTimeout: Duration = .seconds(600)

    /// The tags of this worker; a task that names a tag runs only on the workers that have it.
    public var tags: Set<String> = []

    /// The time beyond its lease for which a worker keeps a finished run's lock while it retries recording the result.
    package var ledgerRetryTimeout: Duration = .seconds(60)
    /// Whether a guardian process stops the job before its lease expires; see `LockOptions.hasFlexibleMargin`.
    package var hasFlexibleMargin: Bool = false

    /// Creates a configuration with the default values.
    public init() {}

    /// Creates settings in which each omitted argument keeps its default.
    public init(
        lockTTL: Duration? = nil,
        cancellationMargin: Duration? = nil,
        reportInterval: Duration? = nil,
        clockTolerance: Duration? = nil,
        accountLife: Duration? = nil,
        maximumConcurrentRuns: Int? = nil,
        stallTimeout: Duration? = nil,
        tags: Set<String> = []
    ) {
        if let lockTTL { self.lockTTL = lockTTL }
        self.cancellationMargin = cancellationMargin
        if let reportInterval { self.reportInterval = reportInterval }
        if let clockTolerance { self.clockTolerance = clockTolerance }
        if let accountLife { self.accountLife = accountLife }
        self.maximumConcurrentRuns = maximumConcurrentRuns
        if let stallTimeout { self.stallTimeout = stallTimeout }
        self.tags = tags
    }

    /// The number of missed heartbeats after which a worker counts as dead.
    private static let missedHeartbeatLimit = 3

    /// The silence after which a worker counts as dead.
    var workerTimeout: Duration { reportInterval * Self.missedHeartbeatLimit }

    func validate() throws(ScheduleError) {
        for tag in tags { try TaskDefinition.validate(tag, "a tag") }
        guard !tags.contains(TaskDefinition.anyWorker) else {
            throw ScheduleError(.invalidArgument, "\"any\" stands for every worker, and cannot be a tag")
        }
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
        // With a longer interval, a live worker's heartbeat could age out of the window that other workers read.
        guard workerTimeout < LedgerWorkers.peerHeartbeatWindow else {
            throw ScheduleError(.invalidArgument, "the heartbeat interval (reportInterval) must be under 20 minutes")
        }
    }
}
