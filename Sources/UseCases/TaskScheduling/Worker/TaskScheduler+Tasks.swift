// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock

/// Adds and removes tasks, also while the scheduler runs.
extension TaskScheduler {
    /// Adds a task.
    ///
    /// The first worker that has it puts it into the ledger; no earlier occurrence is due.
    ///
    /// - Throws: ``ScheduleError`` with `nameTaken`.
    public func add(_ task: ScheduledTask) throws(ScheduleError) {
        let isNew: Bool = taskSet.update { tasks in
            guard tasks[task.name] == nil else { return false }
            view.holdUntilCompared(task.name)
            tasks[task.name] = task
            return true
        }
        guard isNew else { throw Self.nameTaken(task) }
        metrics.register(task: task.name)
    }

    /// Removes a task from this worker; runs in progress finish, and the history stays.
    ///
    /// - Returns: whether the worker had the task.
    @discardableResult
    public func remove(_ name: String) -> Bool {
        defer { view.wake([name]) }
        return taskSet.update { $0.removeValue(forKey: name) != nil }
    }

    /// Replaces all tasks atomically; runs in progress finish with their old bodies.
    ///
    /// - Throws: ``ScheduleError`` with `nameTaken`, and then nothing has changed.
    public func replaceTasks(with tasks: [ScheduledTask]) throws(ScheduleError) {
        var named: [String: ScheduledTask] = [:]
        for task in tasks where named.updateValue(task, forKey: task.name) != nil { throw Self.nameTaken(task) }
        taskSet.update { current in
            for task in tasks where current[task.name]?.announcement != task.announcement {
                view.holdUntilCompared(task.name)
            }
            current = named
        }
        for task in tasks { metrics.register(task: task.name) }
        view.wakeAll()
    }

    private static func nameTaken(_ task: ScheduledTask) -> ScheduleError {
        ScheduleError(.nameTaken, "there is a task \"\(task.name)\" already: give this one another name")
    }

    var tasks: [ScheduledTask] { taskSet.all }

    /// Keeps a loop for each place, until the worker is drained or a loop fails permanently.
    func runTasks() async throws {
        defer { taskSet.resetPlaces() }
        let sweep: Task<Void, Never> = Task(executorPreference: runtime.executor) { [self] in
            while (try? await runtime.sleep(for: Self.alarmHorizon / 2)) != nil { view.wakeAll() }
        }
        defer { sweep.cancel() }
        let changes: AsyncStream<Void> = taskSet.changes.listen(keepingNewest: 1)
        // Relayed by a child, because a failing loop cancels only the children of the group.
        let (batches, sink): (AsyncStream<Void>, AsyncStream<Void>.Continuation) = AsyncStream.makeStream(
            bufferingPolicy: .bufferingNewest(1)
        )
        sink.yield()
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { [self] in
                var iterator: AsyncStream<Void>.Iterator = changes.makeAsyncIterator()
                while !isDraining, await iterator.next() != nil { sink.yield() }
                sink.finish()
            }
            for await _ in batches {
                for place in taskSet.attendToNewPlaces() { group.addTask { try await self.attend(to: place) } }
            }
        }
        try Task.checkCancellation()
    }

    /// Sends an early heartbeat after the tasks have changed.
    func announceChangedTasks() async throws {
        for await _ in taskSet.changes.listen(keepingNewest: 1) where !isDraining {
            do {
                try await report()
            } catch let error where isPassing(error) {
                logger.warning("changed tasks wait for the next heartbeat", metadata: ["reason": "\(error)"])
            }
        }
        throw CancellationError()
    }
}
