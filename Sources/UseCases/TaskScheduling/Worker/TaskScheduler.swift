// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import Logging
public import Redlock
public import ServiceLifecycle
import Synchronization

/// A worker that runs scheduled tasks, each occurrence on one of all workers.
///
/// ```swift
/// let ledger = try await ScheduleLedger.sql(PostgreSQLDatabase("postgresql://db.example.com/billing"))
/// let scheduler = try TaskScheduler(redlock, name: "billing", ledger: ledger, worker: "billing-1")
/// try scheduler.add(ScheduledTask("invoices", schedule: .cron("30 2 * * MON-FRI", timeZone: "Europe/Berlin")) { run in
///     try await sendInvoices(since: run.previousSuccess, until: run.occurrence.scheduledFor)
/// })
/// try await scheduler.run()
/// ```
///
/// The ledger records every occurrence once, as a run or as skipped with a reason. A lock per task serializes its runs
/// and detects dead workers, and each run's fencing token lets stores reject writes from a stalled worker.
///
/// Effects happen exactly once only in the ledger's database; see ``Run/complete(in:)``. Nothing starts while the
/// ledger or a quorum of lock servers is unreachable. A body may still be executing after its run is recorded as over,
/// and tasks are ordered relative to each other only by a shared lock or a predecessor.
public final class TaskScheduler: Service {
    /// The name of the scheduler, shared by all of its workers.
    public let name: String
    /// The unique name of this worker.
    public let worker: String
    /// The timeouts and limits of the scheduler.
    public let configuration: SchedulerConfiguration

    let redlock: RedlockClient
    let ledger: ScheduleLedger
    let view: LedgerView = LedgerView()
    let logger: Logger
    let metrics: ScheduleMetrics
    package let eventHub = EventHub<ScheduleEvent>()
    let failureHub: EventHub<TaskFailure> = EventHub()
    package let incidentHub: EventHub<ScheduleIncident> = EventHub()
    /// The events for edited or restored crontab lines that have inherited a pause.
    package let inheritedPauseHub: EventHub<TaskStatus> = EventHub()
    let loadedTasks: Mutex<LoadedTasks> = Mutex(LoadedTasks())
    let heartbeatRequests: EventHub<Void> = EventHub()
    let dispatchRequests: EventHub<Void> = EventHub()
    /// The number of runs that are in progress or waiting for their lock.
    let runCount: Atomic<Int> = Atomic(0)
    /// The identifier of this process in the incidents that it reports.
    let reporter: String
    /// The last heartbeat that was sent, and the last known identity and counter of the ledger.
    let lastHeartbeat: Mutex<(report: WorkerHeartbeat, mark: StoreMark?)?> = Mutex(nil)

    var storage: any LedgerStorage { ledger.storage }
    var timetables: TimetableCache { ledger.timetables }
    var runtime: Runtime { redlock.runtime }

    private struct State {
        var isRunning = false
        /// Whether the worker has stopped starting runs.
        var isDraining = false
        /// Whether the runs in progress are being cancelled as well.
        var isStopping = false
        /// The Swift tasks that are waiting for a lock, which draining cancels.
        var lockWaits: [Int: Task<Void, any Error>] = [:]
        var lastLockWaitID = 0
        var unrecordedRuns: [String] = []
    }

    private let state = Mutex(State())
    /// Whether ``drain()`` was called, as opposed to a drain by a shutdown.
    private let isDismissed: AtomicFlag = AtomicFlag()

    /// Creates a worker without tasks; call ``run()`` to start it.
    ///
    /// - Parameters:
    ///   - redlock: The lock client, whose maximum TTL must allow ``SchedulerConfiguration/lockTTL``.
    ///   - name: The name shared by all workers: 1 to 128 bytes, without control characters, `*`, `?`, `[`, `\` or `/`.
    ///   - ledger: The ledger shared by all workers.
    ///   - worker: A unique name for this worker, such as its host and process, with the same restrictions.
    ///   - configuration: The timeouts and limits.
    ///   - logger: The logger for runs; the client's logger by default.
    /// - Throws: ``ScheduleError`` with `invalidArgument` for an invalid name or configuration.
    public init(
        _ redlock: RedlockClient,
        name: String,
        ledger: ScheduleLedger,
        worker: String,
        configuration: SchedulerConfiguration = SchedulerConfiguration(),
        logger: Logger? = nil
    ) throws(ScheduleError) {
        try TaskDefinition.validate(name, "the name of a scheduler")
        try TaskDefinition.validate(worker, "the name of a worker")
        try configuration.validate()
        try redlock.validate(lockTTL: configuration.lockTTL) { ScheduleError(.invalidArgument, $0) }
        self.redlock = redlock
        self.name = name
        self.worker = worker
        self.configuration = configuration
        self.ledger = ledger
        (ledger.storage as? MemoryLedger)?.clock.follow(redlock.runtime)
        reporter = "\(worker) \(redlock.runtime.wallTime().milliseconds)"
        var logger = logger ?? redlock.logger
        logger[metadataKey: "scheduler"] = "\(name)"
        logger[metadataKey: "worker"] = "\(worker)"
        self.logger = logger
        metrics = ScheduleMetrics(scheduler: name)
    }

    /// The events of this worker; each iterator has its own queue and receives events from its creation onwards.
    public var events: EventSequence<ScheduleEvent> { EventSequence(eventHub) }

    /// The attempts that fail on this worker from the start of an iteration, with their errors, for an error tracker.
    public var failures: EventSequence<TaskFailure> { EventSequence(failureHub) }

    // MARK: Running

    /// Runs due tasks until the calling task is cancelled or the worker is drained.
    ///
    /// Cancellation cancels the running bodies and records their results. ``drain()`` lets them finish. A graceful
    /// shutdown lets them finish within the client's `shutdownGrace`, and records a run that throws as cancelled. An
    /// outage of the ledger or the lock servers is logged and reported as an event, and each task then applies its ``CatchUp`` policy.
    ///
    /// - Throws: `CancellationError`; ``ScheduleError`` with `runsAlready`; a permanent `StorageError` or
    ///   `RedlockError`.
    public func run() async throws {
        let isFree = state.withLock { state in
            guard !state.isRunning else { return false }
            state.isRunning = true
            state.isStopping = false
            state.unrecordedRuns = []
            return true
        }
        guard isFree else {
            throw ScheduleError(.runsAlready, "the scheduler \"\(name)\" runs already on \"\(worker)\"")
        }
        defer { state.withLock { $0.isRunning = false } }
        try await redlock.runService(isDismissed: isDismissed) {
            let outcome: Result<Void, any Error> = await Result(awaiting: runLoops)
            if isDraining { await sendFinalHeartbeat() }
            try outcome.get()
        } onShutdown: { [self] in
            beginStopping()
            beginDraining()
        }
    }

    /// Returns this worker, which is itself a service.
    public func service() -> some Service { self }

    private func runLoops() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.runHeartbeatLoop() }
            group.addTask { try await self.relayChanges() }
            group.addTask { try await self.followRunningTasks() }
            group.addTask { try await self.runPurgeLoop() }
            group.addTask { try await self.dispatch() }
            defer { group.cancelAll() }
            // The dispatcher ends when the worker is drained, the others only with an error.
            try await group.next()
        }
    }

    /// Stops starting runs, and makes ``run()`` return once those in progress finish; draining is permanent.
    public func drain() {
        isDismissed.set()
        beginDraining()
    }

    private func beginDraining() {
        let waiting: [Task<Void, any Error>] = state.withLock { state in
            state.isDraining = true
            return state.lockWaits.sorted { $0.key < $1.key }.map(\.value)
        }
        for wait in waiting { wait.cancel() }
        dispatchRequests.emit(())
        heartbeatRequests.emit(())
    }

    /// Descriptions of the runs whose results could not be recorded during the shutdown.
    package var unrecordedRuns: [String] { state.withLock { $0.unrecordedRuns } }

    func trackUnrecordedRun(_ run: RunRecord, of task: String, as ending: RunEnding) {
        state.withLock { state in
            // If the worker is not shutting down, the run is later reported as lost instead.
            guard state.isDraining || state.isStopping else { return }
            state.unrecordedRuns.append("\(task) \(run.occurrence) (\(ending.state.rawValue))")
        }
    }

    var isDraining: Bool { state.withLock { $0.isDraining } }
    /// Whether the running bodies have been told to stop, because this worker is shutting down.
    var isStopping: Bool { state.withLock { $0.isStopping } }

    func beginStopping() { state.withLock { $0.isStopping = true } }

    /// Runs a body that waits for a lock, and cancels the wait if the worker is drained.
    ///
    /// - Parameters:
    ///   - body: The operation. It calls its argument once it holds the lock, after which only the caller's
    ///     cancellation cancels it.
    ///   - onCancel: Called before the caller's cancellation reaches the body.
    func withCancellableLockWait(
        _ body: @escaping @Sendable (_ onAcquired: @escaping @Sendable () -> Void) async throws -> Void,
        onCancel: @Sendable () -> Void = {}
    ) async throws {
        let (number, work, isDraining) = state.withLock { state in
            state.lastLockWaitID += 1
            let number = state.lastLockWaitID
            // The task is created under the mutex, so that it cannot end its wait before it is registered.
            let work = Task(executorPreference: runtime.executor) { try await body { self.endLockWait(number) } }
            state.lockWaits[number] = work
            return (number, work, state.isDraining)
        }
        if isDraining { work.cancel() }
        defer { endLockWait(number) }
        try await withTaskCancellationHandler {
            try await work.value
        } onCancel: {
            onCancel()
            work.cancel()
        }
    }

    /// Unregisters a lock wait, so that draining does not cancel it.
    private func endLockWait(_ number: Int) { state.withLock { $0.lockWaits[number] = nil } }
}
