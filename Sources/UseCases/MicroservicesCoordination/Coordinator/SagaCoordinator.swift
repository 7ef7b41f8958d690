// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import Logging
public import Redlock
public import ServiceLifecycle
import Synchronization

/// A service that runs the steps and compensations of the sagas in a log.
///
/// Run one in each of several processes: they share the work and take over from each other.
///
/// The sagas of each version are divided into shards, each with a lock. While the log or a quorum of the lock servers
/// is unreachable, sagas wait and none is lost.
public final class SagaCoordinator: Service {
    /// The timeouts and limits of a coordinator.
    public struct Configuration: Hashable, Sendable {
        /// The TTL of the shard locks, and so roughly the time that sagas wait after their coordinator dies.
        ///
        /// The default is 10 s. It must be from 1 ms to a day, and valid for the lock client. A lower value speeds up
        /// failover, but renews more often and tolerates shorter stalls.
        public var lockTTL: Duration = .seconds(10)
        /// The time after which a call is cancelled and counts as unanswered, unless its step has its own timeout.
        ///
        /// The default is 30 s; the range is 1 ms to a day. A call that times out may still take effect. A higher value
        /// lets a hung participant delay retries and draining for longer.
        public var callTimeout: Duration = .seconds(30)
        /// The maximum number of sagas per version with calls in flight in this process.
        ///
        /// The default is 128; it must be positive. A saga that waits for a retry does not count. A higher value puts
        /// more load on the participants and the log.
        public var concurrency = 128
        /// The retention of a saga in the log after it ends, or nil to keep it forever.
        ///
        /// The default is 30 days; it must be positive. Older IDs cannot be started, and the keys of purged sagas can
        /// start new ones. Each coordinator purges the whole log hourly, so the shortest retention applies.
        public var sagaLife: Duration? = .seconds(30 * 86_400)
        /// The time without progress in any task of the process after which the coordinator releases its shards.
        ///
        /// The default, nil, means a quarter of ``lockTTL``; it must be positive. A lower value hands over sooner, but
        /// also after harmless stalls.
        public var stallTimeout: Duration?

        /// Creates the default configuration.
        public init() {}

        /// Creates settings in which each omitted argument keeps its default.
        public init(
            lockTTL: Duration? = nil,
            callTimeout: Duration? = nil,
            concurrency: Int? = nil,
            sagaLife: Duration? = Self().sagaLife
        ) {
            if let lockTTL { self.lockTTL = lockTTL }
            if let callTimeout { self.callTimeout = callTimeout }
            if let concurrency { self.concurrency = concurrency }
            self.sagaLife = sagaLife
        }
    }

    let log: SagaLog
    let redlock: RedlockClient
    let configuration: Configuration
    let logger: Logger
    let logOutage: OutageLog
    let lockOutage: OutageLog
    /// The dispatchers, one per version, so that a hung participant delays only the versions that call it.
    private let dispatchers: [SagaDispatcher]
    let abandonedCalls: AbandonedCalls
    let isDraining = AtomicFlag()
    /// Whether ``drain()`` was called, as opposed to a drain by a shutdown.
    private let isDismissed: AtomicFlag = AtomicFlag()
    /// Whether a shutdown has told the calls in flight to stop.
    let isStopping: AtomicFlag = AtomicFlag()
    /// The jobs that were being driven when this coordinator was cancelled.
    let interruptedJobs: Mutex<[SagaID]> = Mutex([])
    private let drainRequest = AsyncStream.makeStream(of: Never.self)
    private let hasRun = Atomic(false)

    var runtime: Runtime { redlock.runtime }
    /// The name of the coordinator in timelines and statistics.
    var name: String { redlock.label }
    var definitions: [AnySagaDefinition] { dispatchers.map(\.definition) }
    var heldShards: [HeldShard] { dispatchers.flatMap(\.shards) }

    /// Creates a coordinator and registers its definitions; call ``run()`` to start it.
    ///
    /// - Parameters:
    ///   - log: The log that stores the sagas.
    ///   - redlock: The client that locks the shards; its label names the coordinator in timelines.
    ///   - definitions: The versions that this process runs: at least one, without duplicates.
    ///   - configuration: The timeouts and limits.
    ///   - logger: Receives stuck steps and orphaned versions as errors. By default, it is the client's logger.
    /// - Throws: ``SagaError``, with `unknownVersion` if a definition changed without a new version, or
    ///   `invalidArgument` for invalid `definitions` or `configuration`.
    public init(
        _ log: SagaLog,
        redlock: RedlockClient,
        definitions: [any SagaDefining],
        configuration: Configuration = Configuration(),
        logger: Logger? = nil
    ) async throws {
        let plans = definitions.map(\.erased.plan)
        guard !plans.isEmpty, Set(plans.map(\.version)).count == plans.count else {
            throw SagaError(.invalidArgument, "a coordinator needs at least one definition, and each version once")
        }
        let times = [configuration.lockTTL, configuration.callTimeout]
        guard configuration.concurrency > 0, times.allSatisfy(Duration.validDelayRange.contains),
            [configuration.sagaLife, configuration.stallTimeout].compactMap(\.self).allSatisfy({ $0 > .zero })
        else {
            throw SagaError(
                .invalidArgument,
                "concurrency, sagaLife and stallTimeout must be positive; lockTTL and callTimeout must be 1 ms to a day"
            )
        }
        try redlock.validate(lockTTL: configuration.lockTTL) { SagaError(.invalidArgument, $0) }
        self.log = log
        self.redlock = redlock
        self.configuration = configuration
        let logger = logger ?? redlock.logger
        self.logger = logger
        abandonedCalls = AbandonedCalls(redlock.runtime, logger)
        logOutage = OutageLog(of: "the saga log", logger)
        lockOutage = OutageLog(of: "locking the saga shards", logger)
        dispatchers = definitions.map { [logOutage] in
            SagaDispatcher(
                $0.erased,
                log,
                capacity: configuration.concurrency,
                coordinator: redlock.identifier.rawValue,
                logger: logger,
                outage: logOutage
            )
        }
        try await log.register(plans)
        for plan in plans { SagaMetrics.register(plan.version) }
    }

    /// Runs sagas until graceful shutdown, ``drain()``, or cancellation of the task.
    ///
    /// Cancellation interrupts the calls in flight, as a graceful shutdown does after the client's `shutdownGrace`. The
    /// next coordinator repeats them, and those that throw during the shutdown, without using an attempt.
    ///
    /// - Throws: `RedlockError` if the client is shut down; ``SagaError`` if the coordinator has run before.
    public func run() async throws {
        try await redlock.runService(isDismissed: isDismissed) {
            try await coordinate()
        } onShutdown: {
            self.isStopping.set()
            self.beginDraining()
        }
    }

    /// Stops starting new calls.
    ///
    /// The shards go to other coordinators immediately, and ``run()`` returns when the calls in flight are logged.
    public func drain() {
        isDismissed.set()
        beginDraining()
    }

    private func beginDraining() {
        isDraining.set()
        drainRequest.continuation.finish()
    }

    /// Runs sagas like ``run()``, but without handling the graceful shutdown of a service group.
    package func coordinate() async throws {
        guard !hasRun.exchange(true, ordering: .relaxed) else {
            throw SagaError(.invalidArgument, "a coordinator runs once: create a new one")
        }
        let outcome: Result<Void, any Error> = await Result(awaiting: runLoops)
        // A separate task deregisters even after cancellation, so that others need not wait for the interrupted calls.
        let deregistration: Task<Void, any Error> = Task(executorPreference: runtime.executor) {
            try await self.runtime.withTimeLimit(.seconds(2)) { [self] in
                try await log.removeAbsentCoordinators(
                    and: redlock.identifier.rawValue,
                    interrupted: interruptedJobs.withLock { $0 }
                )
            }
        }
        if case .failure(let error) = await deregistration.result { logOutage.failed(error) }
        try outcome.get()
    }

    private func runLoops() async throws {
        let monitor: StallMonitor? = StallMonitor(
            timeout: configuration.stallTimeout ?? configuration.lockTTL / 4,
            runtime,
            logger
        )
        try await withThrowingDiscardingTaskGroup { group in
            for dispatcher in dispatchers {
                group.addTask { await dispatcher.run { await self.drive($0, readAt: $1, in: $2) } }
                for shard in dispatcher.definition.plan.shards {
                    group.addTask { try await self.campaign(for: shard, dispatcher, monitor) }
                }
            }
            group.addTask { await self.balanceShards() }
            group.addTask { await self.watchVersions() }
            group.addTask { await self.purgeHourly() }

            for await _ in drainRequest.stream {}
            for shard in heldShards { shard.leave() }
            while !dispatchers.allSatisfy(\.isIdle), await pause(for: .milliseconds(10)) {}
            group.cancelAll()
        }
    }

    private func purgeHourly() async {
        await PeriodicCleanup(of: "the saga log", every: .seconds(3_600), startsNow: true, runtime, logger).run {
            try await log.removeAbsentCoordinators()
            if let sagaLife = configuration.sagaLife { try await log.purge(olderThan: sagaLife) }
        }
    }

    /// Sleeps, and returns false if the task is cancelled.
    func pause(for time: Duration) async -> Bool { (try? await runtime.sleep(for: time)) != nil }
}
