// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization
import Tracing

/// The body of a task, within its limits.
extension TaskScheduler {
    /// Runs the body within its limits.
    func perform(_ task: ScheduledTask, _ run: Run, _ record: RunRecord) async -> RunEnding {
        await withSpan("redlock.schedule.run") { span in
            span.attributes["redlock.task"] = task.name
            span.attributes["redlock.occurrence"] = record.occurrence.identifier
            span.attributes["redlock.attempt"] = record.attempt
            let thrown: Failure = Failure()
            let ending = await withTaskGroup(of: RunEnding?.self) { group in
                group.addTask { [self] in
                    do {
                        try await task.body(run)
                        return .succeeded
                    } catch {
                        let ending: RunEnding = self.ending(after: error)
                        if ending.state == .failed { thrown.error.withLock { $0 = error } }
                        return ending
                    }
                }
                group.addTask { [self] in await untilItMustEnd(task, run) }
                return await outcome(of: &group, task, run, record)
            }
            if case .failed(let reason) = ending {
                let error: any Error = thrown.error.withLock(\.self) ?? RunFailure(reason)
                failureHub.tell(
                    TaskFailure(task: task.name, occurrence: record.occurrence, attempt: record.attempt, error: error)
                )
            }
            if ending != .succeeded { span.setStatus(SpanStatus(code: .error)) }
            return ending
        }
    }

    /// Waits for the body, or until it must end: then it is cancelled and waited for, and counts if it succeeds all the same.
    private func outcome(
        of group: inout TaskGroup<RunEnding?>,
        _ task: ScheduledTask,
        _ run: Run,
        _ record: RunRecord
    ) async -> RunEnding {
        // Nil if this task is cancelled, as the lock was lost or the worker is to end.
        var ending = await group.next() ?? nil
        group.cancelAll()
        let watch = Task(executorPreference: runtime.executor) { [self] in
            guard (try? await runtime.sleep(for: definition(of: task, run).grace)) != nil else { return }
            logger.error(
                "a run was cancelled and is still running",
                metadata: ["task": "\(task.name)", "occurrence": "\(record.occurrence)"]
            )
            eventHub.tell(.overrun(task: task.name, record))
        }
        defer { watch.cancel() }
        while let late = await group.next() {
            if ending == nil || late == .succeeded { ending = late }
        }
        return ending ?? .lost
    }

    /// The definition that counts.
    private func definition(of task: ScheduledTask, _ run: Run) -> TaskDefinition {
        view.reading(of: run.completion.task.task)?.record.definition ?? task.definition
    }

    private func ending(after error: any Error) -> RunEnding {
        if Task.isCancelled, !(error is RunFailure) {
            return isStopping ? .shutdown : .interrupted(reason: RunRecord.lockLossReason)
        }
        // What Swift prints of other errors is all that is in them, which may be secret.
        let text = (error as Any) is any CustomStringConvertible ? "\(error)" : "\(type(of: error))"
        return .failed(reason: String(text.prefix(500)))
    }

    /// Waits until a run takes too long, or another occurrence wants its place.
    ///
    /// - Returns: how the run ends for that; nil if this task is cancelled.
    private func untilItMustEnd(_ task: ScheduledTask, _ run: Run) async -> RunEnding? {
        let limit = definition(of: task, run).timeLimit.map { Duration.milliseconds($0) }
        let end = limit.map { runtime.now() + $0 }
        let id: String = run.completion.task.task
        var news = view.news(of: id).makeAsyncIterator()
        var alarm: Task<Void, Never>?
        defer { alarm?.cancel() }
        while await news.next() != nil {
            alarm?.cancel()
            let reading: LedgerView.Reading? = view.reading(of: id)
            if reading?.record.unfinishedRun(run.occurrence.identifier)?.isCancelRequested == true {
                run.cancellation.tell(.requested)
                return .cancelledByOperator
            }
            let now = runtime.now()
            if let limit, let end, now >= end {
                run.cancellation.tell(.timeLimit)
                return .failed(reason: "it took longer than \(limit.briefText)")
            }
            var delays = [end.map { $0 - now }]
            if let reading, let timetable = try? timetables.timetable(of: id, by: reading.record.definition),
                let succession = reading.record.succession(of: run.occurrence, by: timetable)
            {
                let delay = view.delay(until: succession, from: now)
                if delay > .zero {
                    delays.append(delay)
                } else if reading.time >= succession {
                    run.cancellation.tell(.newerOccurrence)
                    return .superseded
                } else {
                    // While the ledger does not answer, the newer one could not begin either.
                    view.readRequests.tell(())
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
