// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization
import Tracing

/// The execution of a task's body.
extension TaskScheduler {
    /// Runs the body, and cancels it at its time limit, for a newer occurrence, or at an operator's request.
    func perform(_ task: ScheduledTask, _ run: Run, _ record: RunRecord) async -> RunEnding {
        await withSpan("redlock.schedule.run") { span in
            span.attributes["redlock.task"] = task.name
            span.attributes["redlock.occurrence"] = record.occurrence.identifier
            span.attributes["redlock.attempt"] = record.attempt
            let thrown: ErrorBox = ErrorBox()
            let ending = await withTaskGroup(of: RunEnding?.self) { group in
                group.addTask { [self] in await runBodyUnderLock(of: task, run, thrown) }
                group.addTask { [self] in await waitForCancellationCause(task, run) }
                return await outcome(of: &group, task, run, record)
            }
            if case .failed(let reason) = ending {
                let error: any Error = thrown.error.withLock(\.self) ?? RunFailure(reason)
                failureHub.emit(
                    TaskFailure(task: task.name, occurrence: record.occurrence, attempt: record.attempt, error: error)
                )
            }
            if ending != .succeeded { span.setStatus(SpanStatus(code: .error)) }
            return ending
        }
    }

    /// Runs the body, under the task's ordinary lock if it has one.
    private func runBodyUnderLock(of task: ScheduledTask, _ run: Run, _ thrown: ErrorBox) async -> RunEnding {
        guard let name = definition(of: task, run).lock else { return await runBody(of: task, run, thrown) }
        let result: EndingBox = EndingBox()
        do {
            try await withCancellableLockWait { [self] onAcquired in
                try await redlock.withLock(name, options: lockOptions(waiting: .forever)) { lease in
                    onAcquired()
                    var run: Run = run
                    run.ordinaryLease = lease
                    let ending: RunEnding = await runBody(of: task, run, thrown)
                    result.ending.withLock { $0 = ending }
                }
            }
        } catch let error where result.ending.withLock({ $0 == nil }) {
            return isDraining || isStopping ? .postponed : ending(after: error, storingIn: thrown)
        } catch {
            // As with the task's own lock, the body's outcome counts even if the lock was lost meanwhile.
        }
        return result.ending.withLock(\.self) ?? .lost
    }

    private final class EndingBox: Sendable {
        let ending: Mutex<RunEnding?> = Mutex(nil)
    }

    private func runBody(of task: ScheduledTask, _ run: Run, _ thrown: ErrorBox) async -> RunEnding {
        do {
            try await task.body(run)
            return .succeeded
        } catch {
            return ending(after: error, storingIn: thrown)
        }
    }

    /// Waits for the body to return, and cancels it if the run must end first.
    ///
    /// A cancelled body that still returns normally counts as successful.
    private func outcome(
        of group: inout TaskGroup<RunEnding?>,
        _ task: ScheduledTask,
        _ run: Run,
        _ record: RunRecord
    ) async -> RunEnding {
        // The result is nil if this Swift task is cancelled by a lock loss or a shutdown.
        var ending = await group.next() ?? nil
        group.cancelAll()
        let overrunTimer = Task(executorPreference: runtime.executor) { [self] in
            guard (try? await runtime.sleep(for: definition(of: task, run).grace)) != nil else { return }
            logger.error(
                "a run was cancelled and is still running",
                metadata: ["task": "\(task.name)", "occurrence": "\(record.occurrence)"]
            )
            eventHub.emit(.overrun(task: task.name, record))
        }
        defer { overrunTimer.cancel() }
        while let late = await group.next() {
            if ending == nil || late == .succeeded { ending = late }
        }
        return ending ?? .lost
    }

    /// Returns the ledger's definition of the task if it is known, or else this worker's.
    private func definition(of task: ScheduledTask, _ run: Run) -> TaskDefinition {
        view.reading(of: run.completion.task.task)?.record.definition ?? task.definition
    }

    private func ending(after error: any Error, storingIn thrown: ErrorBox) -> RunEnding {
        if Task.isCancelled || isStopping, !(error is RunFailure) {
            if !(error is CancellationError) {
                logger.info("a run threw an error as it stopped", metadata: ["error": "\(type(of: error))"])
            }
            return isStopping ? .shutdown : .interrupted(reason: RunRecord.lockLossReason)
        }
        thrown.error.withLock { $0 = error }
        // Swift's default description of an error prints all of its fields, which may contain secrets.
        let text = (error as Any) is any CustomStringConvertible ? "\(error)" : "\(type(of: error))"
        return .failed(reason: String(text.prefix(500)))
    }

    /// Waits until the run exceeds its time limit, an operator cancels it, or a newer occurrence replaces it.
    ///
    /// - Returns: The outcome to record, or nil if this Swift task is cancelled.
    private func waitForCancellationCause(_ task: ScheduledTask, _ run: Run) async -> RunEnding? {
        let limit = definition(of: task, run).timeLimit.map { Duration.milliseconds($0) }
        let end = limit.map { runtime.now() + $0 }
        let id: String = run.completion.task.task
        var recordUpdates = view.recordUpdates(of: id).makeAsyncIterator()
        var alarm: Task<Void, Never>?
        defer { alarm?.cancel() }
        while await recordUpdates.next() != nil {
            alarm?.cancel()
            let reading: LedgerView.Reading? = view.reading(of: id)
            if reading?.record.unfinishedRun(run.occurrence.identifier)?.isCancelRequested == true {
                run.cancellation.setReason(.requested)
                return .cancelledByOperator
            }
            let now = runtime.now()
            if let limit, let end, now >= end {
                run.cancellation.setReason(.timeLimit)
                return .failed(reason: "it took longer than \(limit.briefText)")
            }
            var delays = [end.map { $0 - now }]
            if let reading, let timetable = try? timetables.timetable(of: id, reading.record),
                let preemption = reading.record.preemptionTime(of: run.occurrence, by: timetable)
            {
                let delay = view.delay(until: preemption, from: now)
                if delay > .zero {
                    delays.append(delay)
                } else if reading.time >= preemption {
                    run.cancellation.setReason(.newerOccurrence)
                    return .superseded
                } else {
                    // The run continues until a fresh read confirms this; without the ledger, no newer run can start.
                    view.readRequests.emit(())
                }
            }
            let next = delays.compactMap(\.self).min()
            alarm = next.map { delay in
                Task(executorPreference: runtime.executor) { [self] in
                    if (try? await runtime.sleep(for: delay)) != nil { view.wake(id) }
                }
            }
        }
        return nil
    }
}
