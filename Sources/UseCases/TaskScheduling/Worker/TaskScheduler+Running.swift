// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// From the time at which a task is due to the end of its run.
extension TaskScheduler {
    /// Runs one occurrence of a task after the other, whenever it is this worker's turn.
    ///
    /// - Parameter place: the task, and which of its concurrent runs.
    func attend(to place: TaskSet.Place) async throws {
        var news = view.news(of: place.task).makeAsyncIterator()
        while let delay = try await runUntilIdle(at: place) {
            let alarm = delay < Self.alarmHorizon ? alarm(after: delay, for: place.task) : nil
            defer { alarm?.cancel() }
            guard await news.next() != nil else { throw CancellationError() }
        }
    }

    /// Tasks that are due later share one periodic wake-up, because each alarm takes kilobytes.
    static let alarmHorizon: Duration = .seconds(3_600)

    /// Returns the time until the next step, or nil if the loop must end.
    private func runUntilIdle(at place: TaskSet.Place) async throws -> Duration? {
        while !isDraining, let step = nextStep(at: place) {
            try Task.checkCancellation()
            var end: UnixTime?
            switch step {
            case .wait(let time): end = time
            case .look: view.request(place.task)
            case .claim(let slot):
                if try await !claim(place, slot: slot, waiting: .atMost(.seconds(1))) {
                    // Another worker runs what was due.
                    view.request(place.task)
                    try await runtime.sleep(for: .milliseconds(20))
                }
                continue
            case .standBy(let slot, let time):
                let patience = time.map { view.delay(until: $0, from: runtime.now()) }
                _ = try await claim(
                    place,
                    slot: slot,
                    waiting: patience.map { .atMost($0) } ?? .forever,
                    isStandby: true
                )
                continue
            case .takeOver(let slot):
                if try await !claim(place, slot: slot, waiting: .never) {
                    // Another worker is there. If it is slow, asking soon again would make it slower.
                    try await runtime.sleep(for: .milliseconds(500) * (0.5 + runtime.chance()))
                    view.request(place.task)
                }
            }
            return end.map { view.delay(until: $0, from: runtime.now()) } ?? Self.alarmHorizon
        }
        return nil
    }

    /// Not inlined, so that its large values stay out of the async frames, which idle tasks retain.
    @inline(never)
    private func nextStep(at place: TaskSet.Place) -> NextStep? {
        guard let task = taskSet.task(at: place) else { return nil }
        guard let (outlook, record) = view.outlook(on: task.name, place: place.number, at: runtime.now()),
            let timetable = try? timetables.timetable(of: task.name, by: record.definition)
        else { return .wait(until: nil) }
        return outlook.nextStep(for: task.name, record, by: timetable)
    }

    /// Wakes what attends to a task after some time.
    func alarm(after delay: Duration, for task: String) -> Task<Void, Never> {
        Task(executorPreference: runtime.executor) { [self] in
            guard (try? await runtime.sleep(for: delay)) != nil else { return }
            view.wake([task])
        }
    }

    // MARK: Under the lock

    private static let ledgerBackoff: ClosedRange<Duration> = .milliseconds(50) ... .milliseconds(250)

    func lockName(of task: String, slot: Int?) -> String {
        "schedule/\(name)/\(task)" + (slot.map { "/\($0)" } ?? "")
    }

    /// Takes the lock of a task, and runs what is due.
    ///
    /// - Returns: false if others kept the lock for longer than this waited.
    @inline(never)
    private func claim(_ place: TaskSet.Place, slot: Int?, waiting policy: WaitPolicy, isStandby: Bool = false)
        async throws -> Bool
    {
        guard let task = taskSet[place.task] else { return true }
        var options: LockOptions = LockOptions(
            ttl: configuration.lockTTL,
            wait: policy,
            cancellationMargin: configuration.cancellationMargin,
            label: worker,
            // Each run has a token of its own.
            allowsHandOver: false
        )
        options.stallMonitor = StallMonitor(
            timeout: task.definition.timeLimit.map { .milliseconds($0) } ?? configuration.stallTimeout,
            runtime,
            logger
        )
        do {
            try await whileWaiting { [self, options] hasBegun in
                // A standby can wait for hours, so it takes its permit only with the lock.
                if !isStandby { try await runLimit.acquire() }
                var hasPermit: Bool = !isStandby
                defer { if hasPermit { runLimit.release() } }
                try await redlock.withLock(lockName(of: task.name, slot: slot), options: options) { lease in
                    hasBegun()
                    stand(aside: nil, for: .locks)
                    hasPermit = hasPermit || runLimit.tryAcquire()
                    guard hasPermit, let current = taskSet[task.name] else { return }
                    try await run(current, slot: slot, under: lease)
                }
                if !hasPermit { try await runtime.sleep(for: .seconds(1)) }
            }
        } catch let error as RedlockError where error.code == .timedOut {
            return false
        } catch let error as RedlockError where error.code == .lost {
            view.request(task.name)
            try await runtime.sleep(for: .milliseconds(20))
        } catch let error as RedlockError where error.code.isOutage {
            stand(aside: "the lock nodes cannot be used: \(error)", for: .locks)
            try await lookForLocks()
        } catch let error as RedlockError where error.code == .notALock {
            // What lies in place of one lock is in the way of no other task.
            logger.warning(
                "the lock of a task cannot be acquired",
                metadata: ["task": "\(task.name)", "reason": "\(error)"]
            )
            try await runtime.sleep(for: .seconds(1) * (0.5 + runtime.chance()))
        } catch let error where isPassing(error) {
            logger.warning("the ledger cannot be used", metadata: ["task": "\(task.name)", "reason": "\(error)"])
            try await runtime.sleep(for: .seconds(1) * (0.5 + runtime.chance()))
        } catch is CancellationError where isDraining && !Task.isCancelled {
            // It waited, and nothing is to begin any more.
        }
        return true
    }

    /// Tries again and again whether a lock can be had, for all tasks of this worker.
    ///
    /// If each task tried its own lock, nodes that are slow would never catch up.
    private func lookForLocks() async throws {
        // Asked again at the end: another task may have found none while this one was about to stop.
        while view.hasObstacle(.locks), !isDraining {
            guard !isLookingForLocks.exchange(true, ordering: .acquiringAndReleasing) else { return }
            defer { isLookingForLocks.store(false, ordering: .releasing) }
            try await waitForLocks()
        }
    }

    private func waitForLocks() async throws {
        var retry: Retry = Retry(runtime, delays: .milliseconds(250) ... .seconds(1))
        while view.hasObstacle(.locks), !isDraining {
            try await retry.backOff()
            do {
                try await tryLocks()
            } catch let error as RedlockError where error.code.isOutage {
                continue
            } catch is RedlockError {
                // The nodes answer. What is wrong with this lock need not be wrong with others.
            }
            stand(aside: nil, for: .locks)
        }
    }

    /// Takes a lock that no task has, and gives it back.
    package func tryLocks() async throws {
        // If it is not free, another worker tries it at the same time.
        _ = try await isFree("schedule/\(name)")
    }

    func isFree(_ lock: String) async throws -> Bool {
        let options = LockOptions(ttl: configuration.lockTTL, label: worker)
        let lease = try await redlock.tryAcquire(lock, options: options)
        await lease?.release()
        return lease != nil
    }

    private func run(_ task: ScheduledTask, slot: Int?, under lease: Lease<Fenced>) async throws {
        let holder = RunRecord.Holder(
            attemptIdentifier: attemptIdentifier(),
            worker: worker,
            token: lease.fencingToken,
            slot: slot
        )
        view.begin(holder.attemptIdentifier)
        defer { view.end(holder.attemptIdentifier) }
        let asked = runtime.now()
        // The lock may have come at the moment in which this worker was drained.
        guard !isDraining else { return }
        guard let (answer, previousSuccess) = try await claim(task, holder, under: lease) else { return }
        switch answer {
        case .nothing: return
        case .stale(let highest):
            logger.warning(
                "the lock was granted with a lower token than before: lock nodes have lost their tokens",
                metadata: ["task": "\(task.name)", "token": "\(lease.fencingToken)", "highest": "\(highest)"]
            )
            try await runtime.sleep(for: .seconds(1))
        case .outdated(let revision): note(.outdated(revision: revision), of: task)
        case .run(let record):
            let clock = RunClock(record, asked: asked, runtime)
            let run = Run(
                task: task.name,
                occurrence: record.occurrence,
                attempt: record.attempt,
                isRecovery: record.isRecovery,
                previousSuccess: previousSuccess?.date,
                slot: slot,
                startTime: record.startTime,
                cancellation: RunCancellation { [self] in isStopping },
                lease: lease,
                completion: RunCompletion(
                    task: key(of: task.name),
                    attemptIdentifier: holder.attemptIdentifier,
                    clock: clock,
                    timetables: timetables,
                    storage: storage
                )
            )
            metrics.started(record)
            eventHub.tell(.started(task: task.name, record))
            let ending = await perform(task, run, record)
            await finish(task, record, as: ending, clock, under: lease)
            // An edited line may be waiting for this run.
            if taskSet[task.name] == nil { taskSet.changes.tell(()) }
        }
    }

    private func attemptIdentifier() -> String {
        String(runtime.randomBits(), radix: 16) + String(runtime.randomBits(), radix: 16)
    }

    /// Asks the ledger what to run, again if its answer was lost: until that is known, nothing is run.
    ///
    /// A worker that cannot reach the ledger gives the lock up, as others may reach it; a worker that is to end does so at once.
    private func claim(
        _ task: ScheduledTask,
        _ holder: RunRecord.Holder,
        under lease: Lease<Fenced>
    ) async throws -> (ClaimAnswer, previousSuccess: UnixTime?)? {
        var retry: Retry = Retry(runtime, until: lease.validUntil - .milliseconds(200), delays: Self.ledgerBackoff)
        while true {
            do {
                return try await decide(about: task.name) { [self] record, now, timetable in
                    let timetable = try timetable()
                    // The ledger's clock, or that of this host, may have been set since the last report.
                    let offset = clockOffset(to: now)
                    let verdict = ClockVerdict(own: offset, all: [offset], tolerance: configuration.clockTolerance)
                    guard verdict == .fit else { throw verdict }
                    let answer = record.claim(holder, revision: task.revision, at: now, by: timetable)
                    if case .run(let run) = answer, run.occurrence.origin == .backfill {
                        // A run that is repeated has the work of its own time, and not of all since.
                        let former = timetable.previous(before: SchedulePosition(time: run.occurrence.time))
                        return (answer, former?.time)
                    }
                    return (answer, record.previousSuccess)
                }
            } catch let verdict as ClockVerdict {
                follow(verdict)
                return nil
            } catch let error where isPassing(error) && !isDraining {
                guard try await retry.backOff() else { throw error }
            }
        }
    }

    // MARK: The end

    /// Writes the end of an attempt down, also if this task is cancelled; again if the answer of the ledger was lost.
    ///
    /// The lock is kept for that time, as the next worker would take the run as lost; but not for ever, as others may reach the
    /// ledger where this one does not. Without it, the ledger still takes the end, unless another worker has taken over. What the
    /// ledger refuses is given up then, and so is all by a worker that is to end; if it is to end at once, it keeps the lock no
    /// longer than if it were gone.
    private func finish(
        _ task: ScheduledTask,
        _ run: RunRecord,
        as ending: RunEnding,
        _ clock: RunClock,
        under lease: Lease<Fenced>
    ) async {
        guard let attempt = run.holder?.attemptIdentifier else { return }
        // What is due during an outage of the ledger does not overlap a run that has ended.
        let returned = runtime.now()
        let leaseEnd = lease.validUntil
        let lockEnd = leaseEnd + configuration.patienceWithLedger
        await Task(executorPreference: runtime.executor) { [self] in
            var hasLock = true
            var retry: Retry = Retry(runtime, delays: Self.ledgerBackoff)
            while true {
                do {
                    let ended = try await decide(about: task.name) { record, now, timetable in
                        let end: UnixTime = clock.end(now, returned: returned)
                        if record.finish(attempt, as: ending, at: end, by: try? timetable()) {
                            return nil as RunRecord?
                        }
                        // The worker that recorded a loss has reported it.
                        guard record.last?.state != .lost || ending == .lost else { return nil }
                        return record.last?.holder?.attemptIdentifier == attempt ? record.last : nil
                    }
                    // The body has recorded its success itself, or the answer to this was lost: it was not told yet.
                    if let ended, let run = ended { tell(endOf: run, of: task.name) }
                    return
                } catch let error where isPassing(error) && runtime.now() < (isStopping ? leaseEnd : lockEnd) {
                    _ = try? await retry.backOff()
                } catch let error as StorageError where error.isPassing && !isDraining {
                    if hasLock {
                        logger.error(
                            "the end of a run cannot be recorded yet: it will count as lost if another worker takes over",
                            metadata: ["task": "\(task.name)", "occurrence": "\(run.occurrence)", "reason": "\(error)"]
                        )
                        await lease.release()
                        hasLock = false
                    }
                    _ = try? await retry.backOff()
                } catch {
                    logger.error(
                        "the end of a run cannot be recorded: it will count as lost",
                        metadata: [
                            "task": "\(task.name)", "occurrence": "\(run.occurrence)", "outcome": "\(ending)",
                            "reason": "\(error)",
                        ]
                    )
                    return noteUnrecorded(run, of: task.name, as: ending)
                }
            }
        }.value
    }
}
