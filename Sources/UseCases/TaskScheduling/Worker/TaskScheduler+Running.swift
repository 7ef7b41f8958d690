// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// The life cycle of a run, from acquiring its lock to recording its result.
extension TaskScheduler {
    private static let ledgerBackoff: ClosedRange<Duration> = .milliseconds(50) ... .milliseconds(250)

    /// Acquires the lock of a task that this worker has reserved, and runs its due attempt.
    ///
    /// - Parameter floor: The lowest token that the slot accepted at the reservation.
    func start(_ task: ScheduledTask, _ id: String, slot: Int?, floor: FencingToken?) async throws {
        var options: LockOptions = lockOptions(waiting: .atMost(configuration.lockTTL))
        options.stallMonitor = StallMonitor(
            timeout: task.definition.timeLimit.map { .milliseconds($0) } ?? configuration.stallTimeout,
            runtime,
            logger
        )
        let wasHandled: Bool = try await withLock(of: id, slot: slot, options) { [self] lease in
            try await run(self.task(named: task.name), id, slot: slot, floor: floor, under: lease)
        }
        if !wasHandled { await endReservation(of: id) }
    }

    /// Records another worker's run as lost if its lock can be acquired.
    func detectLostRun(for holder: RunRecord.Holder, of id: String, waiting policy: WaitPolicy) async throws {
        _ = try await withLock(of: id, slot: holder.slot, lockOptions(waiting: policy)) { [self] _ in
            _ = try await decide(about: id) { record, now, timetable in
                record.abandon(holder.attemptIdentifier, at: now, by: try? timetable())
            }
        }
    }

    func lockOptions(waiting policy: WaitPolicy) -> LockOptions {
        var options: LockOptions = LockOptions(
            ttl: configuration.lockTTL,
            wait: policy,
            cancellationMargin: configuration.cancellationMargin,
            label: worker,
            // Each run needs its own fencing token.
            allowsHandOver: false
        )
        options.hasFlexibleMargin = configuration.hasFlexibleMargin
        return options
    }

    /// Runs the body under the lock of a task.
    ///
    /// - Returns: False if this worker could not complete the body, so that another worker may try.
    /// - Throws: Only errors that a retry cannot resolve.
    private func withLock(
        of id: String,
        slot: Int?,
        _ options: LockOptions,
        _ body: @escaping @Sendable (Lease<Fenced>) async throws -> Void
    ) async throws -> Bool {
        do {
            try await withCancellableLockWait { [self] onAcquired in
                try await redlock.withLock(
                    "schedule/\(name)/\(id)" + (slot.map { "/\($0)" } ?? ""),
                    options: options.forModule
                ) {
                    lease in
                    onAcquired()
                    try await body(lease)
                }
            } onCancel: { [self] in
                beginStopping()
            }
            return true
        } catch let error as RedlockError where [.timedOut, .lost].contains(error.code) {
        } catch let error as RedlockError where error.code.isOutage {
            updateReadiness(aside: "the lock nodes cannot be used: \(error)", for: .locks)
            heartbeatRequests.emit(())
        } catch let error as RedlockError where error.code == .notALock {
            // A foreign value at this lock's key does not affect other tasks.
            logger.warning("the lock of a task cannot be acquired", metadata: ["task": "\(id)", "reason": "\(error)"])
            try await runtime.sleep(for: .seconds(1) * (0.5 + runtime.randomFraction()))
        } catch let verdict as ClockSkewStatus {
            applyClockStatus(verdict)
        } catch let error where isTransient(error) {
            // The heartbeat reports the outage.
            logger.debug("the ledger cannot be used", metadata: ["task": "\(id)", "reason": "\(error)"])
        } catch is Declined {
        } catch RedlockError.clientShutDown where isStopping {
            // The other runs keep their grace.
        } catch is CancellationError where isDraining && !Task.isCancelled {
            // Draining cancelled the wait for the lock.
        }
        return false
    }

    /// An error that indicates that this worker holds a task's lock but leaves the run to other workers.
    private struct Declined: Error {}

    private func run(_ task: ScheduledTask?, _ id: String, slot: Int?, floor: FencingToken?, under lease: Lease<Fenced>)
        async throws
    {
        // The lock may have been granted just as this worker was drained.
        guard let task, !isDraining else { throw Declined() }
        let holder = RunRecord.Holder(
            attemptIdentifier: attemptIdentifier(),
            worker: worker,
            token: lease.fencingToken,
            slot: slot
        )
        view.begin(holder.attemptIdentifier, of: id)
        defer { view.end(holder.attemptIdentifier) }
        let asked = runtime.now()
        guard let (answer, previousSuccess) = try await claim(task, id, holder, floor: floor, under: lease) else {
            return
        }
        switch answer {
        case .nothing, .outdated: return
        case .stale(let highest):
            logger.warning(
                "the lock was granted with a lower token than before: lock nodes have lost their tokens",
                metadata: ["task": "\(task.name)", "token": "\(lease.fencingToken)", "highest": "\(highest)"]
            )
            try await runtime.sleep(for: .seconds(1))
            throw Declined()
        case .run(let record):
            let clock = RunClock(record, asked: asked, runtime)
            let run = Run(
                task: task.name,
                occurrence: record.occurrence,
                attempt: record.attempt,
                isRecovery: record.isRecovery,
                previousSuccess: previousSuccess?.date,
                slot: slot,
                earlierFailureCount: view.reading(of: id)?.record.failuresInARow ?? 0,
                cancellation: RunCancellation { [self] in isStopping },
                lease: lease,
                completion: RunCompletion(
                    task: key(of: id),
                    attemptIdentifier: holder.attemptIdentifier,
                    clock: clock,
                    timetables: timetables,
                    storage: storage
                )
            )
            // A task with concurrency slots may be able to start another run now.
            if slot != nil { dispatchRequests.emit(()) }
            metrics.started(record)
            eventHub.emit(.started(task: task.name, record))
            let ending = await perform(task, run, record)
            await finish(task, id, record, as: ending, clock, under: lease)
            // An edited crontab line may be waiting for this run to end.
            if self.task(named: task.name) == nil { heartbeatRequests.emit(()) }
        }
    }

    private func attemptIdentifier() -> String {
        String(runtime.randomBits(), radix: 16) + String(runtime.randomBits(), radix: 16)
    }

    /// Claims the next due attempt in the ledger, retrying after transient errors such as a lost response.
    ///
    /// Nothing runs until the outcome is known. A worker that cannot reach the ledger gives up the lock, because others
    /// may be able to; a draining worker does so without retrying.
    private func claim(
        _ task: ScheduledTask,
        _ id: String,
        _ holder: RunRecord.Holder,
        floor: FencingToken?,
        under lease: Lease<Fenced>
    ) async throws -> (ClaimResult, previousSuccess: UnixTime?)? {
        var retry: Retry = Retry(runtime, until: lease.validUntil - .milliseconds(200), delays: Self.ledgerBackoff)
        while true {
            do {
                return try await decide(about: id) { [self] record, now, timetable in
                    let timetable = try timetable()
                    // The ledger's clock or this host's may have jumped since the last heartbeat.
                    let verdict = clockSkewStatus(at: now)
                    guard verdict == .withinTolerance else { throw verdict }
                    let dispatchState: LedgerView.DispatchState = view.dispatchState
                    guard now <= dispatchState.startDeadline else { throw Declined() }
                    // The floor never falls, so the ledger has been restored since the reservation, which would now fail.
                    if let floor, record.tokens[holder.slot ?? -1].map({ $0 < floor }) ?? true { throw Declined() }
                    record.skipAfterTakeover(through: min(now, dispatchState.previousLedgersDeadline), by: timetable)
                    let answer: ClaimResult =
                        record.name == task.name
                        ? record.claim(holder, revision: task.revision, line: task.source, at: now, by: timetable)
                        : .outdated
                    record.isFollowed = dispatchState.followerIDs[id] == nil ? nil : true
                    record.checkTime = record.checkTime ?? now + configuration.lockTTL
                    if answer == .outdated { record.endsReservation = true }
                    if case .run(let run) = answer, run.occurrence.origin == .backfill {
                        // A backfill run covers only its own interval, so it gets the preceding occurrence's time.
                        let previous = timetable.previous(before: SchedulePosition(time: run.occurrence.time))
                        return (answer, previous?.time)
                    }
                    return (answer, record.previousSuccess)
                }
            } catch let error where isTransient(error) && !isDraining {
                guard try await retry.backOff() else { throw error }
            }
        }
    }

    // MARK: Recording the result

    /// Records the result of an attempt with retries, even if this Swift task is cancelled.
    ///
    /// The lock is kept during the retries, because the next holder would record the run as lost. It is released after
    /// `ledgerRetryTimeout`, because other workers may be able to reach the ledger. The ledger still accepts the result
    /// after that, unless another worker has taken over.
    ///
    /// After that timeout, only transient storage errors are retried, and a draining worker gives up. A worker that is
    /// stopping retries only until its current lease ends.
    private func finish(
        _ task: ScheduledTask,
        _ id: String,
        _ run: RunRecord,
        as ending: RunEnding,
        _ clock: RunClock,
        under lease: Lease<Fenced>
    ) async {
        guard let attempt = run.holder?.attemptIdentifier else { return }
        // The end time is captured now, so that occurrences due during a ledger outage do not count as overlapping.
        let returned = runtime.now()
        let leaseEnd = lease.validUntil
        let lockEnd = leaseEnd + configuration.ledgerRetryTimeout
        await Task(executorPreference: runtime.executor) { [self] in
            var hasLock = true
            var retry: Retry = Retry(runtime, delays: Self.ledgerBackoff)
            while true {
                do {
                    let ended = try await decide(about: id) { record, now, timetable in
                        let end: UnixTime = clock.end(now, returned: returned)
                        if record.finish(attempt, as: ending, at: end, by: try? timetable()) {
                            return nil as RunRecord?
                        }
                        // If another worker recorded the run as lost, that worker has already reported it.
                        guard record.last?.state != .lost || ending == .lost else { return nil }
                        return record.last?.holder?.attemptIdentifier == attempt ? record.last : nil
                    }
                    // The body recorded its own success, or an earlier response was lost, so the end is still
                    // unreported.
                    if let ended, let run = ended { announce(endOf: run, of: task.name) }
                    return
                } catch let error where isTransient(error) && runtime.now() < (isStopping ? leaseEnd : lockEnd) {
                    _ = try? await retry.backOff()
                } catch let error as StorageError where error.hasTransientCode && !isDraining {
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
                    return trackUnrecordedRun(run, of: task.name, as: ending)
                }
            }
        }.value
    }
}
