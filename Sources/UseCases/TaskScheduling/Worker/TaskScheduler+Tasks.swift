// SPDX-License-Identifier: Apache-2.0

import Logging
import Redlock
import Synchronization

/// The addition and removal of tasks, which is also possible while the scheduler runs.
extension TaskScheduler {
    /// Adds a task.
    ///
    /// The first worker that has it puts it into the ledger; no earlier occurrence is due.
    ///
    /// - Throws: ``ScheduleError`` with `nameTaken`, or `invalidArgument` if tasks would run after each other in a cycle.
    public func add(_ task: ScheduledTask) throws(ScheduleError) {
        let refusal: ScheduleError? = changeTasks { load, now in
            guard load.tasks[task.name] == nil else { return Self.nameTaken(task) }
            var predecessors: [String: String] = [:]
            var next: ScheduledTask? = task
            while let link = next, let name = link.definition.predecessor {
                predecessors[link.name] = name
                next = load.tasks[name]
            }
            if let cycle = TaskCycle(predecessors: predecessors) {
                return ScheduleError(.invalidArgument, cycle.message)
            }
            load.set(task, named: task.name, at: now)
            return nil
        }
        if let refusal { throw refusal }
        metrics.register(task: task.name)
    }

    /// Removes a task from this worker; runs in progress finish, and the history stays.
    ///
    /// - Returns: whether the worker had the task.
    @discardableResult
    public func remove(_ name: String) -> Bool {
        changeTasks { load, now in
            defer { load.set(nil, named: name, at: now) }
            return load.tasks[name] != nil
        }
    }

    /// Replaces all tasks atomically; runs in progress finish with their old bodies.
    ///
    /// - Throws: ``ScheduleError`` as for ``add(_:)``, and then nothing has changed.
    public func replaceTasks(with tasks: [ScheduledTask]) throws(ScheduleError) {
        try replaceTasks(with: tasks, from: nil)
    }

    /// Replaces all tasks with those from the worker's crontab files.
    package func replaceTasks(with tasks: [ScheduledTask], from scope: CrontabFileState?) throws(ScheduleError) {
        var named: [String: ScheduledTask] = [:]
        for task in tasks where named.updateValue(task, forKey: task.name) != nil { throw Self.nameTaken(task) }
        if let cycle = TaskCycle(predecessors: named.compactMapValues(\.definition.predecessor)) {
            throw ScheduleError(.invalidArgument, cycle.message)
        }
        changeTasks { load, now in
            for name in Set(load.tasks.keys).union(named.keys) { load.set(named[name], named: name, at: now) }
            load.crontabState = scope
        }
        for task in tasks { metrics.register(task: task.name) }
    }

    func task(named name: String) -> ScheduledTask? { loadedTasks.withLock { $0.tasks[name] } }

    private func changeTasks<Answer: Sendable>(_ body: (inout LoadedTasks, ContinuousClock.Instant) -> Answer) -> Answer
    {
        defer { heartbeatRequests.emit(()) }
        return loadedTasks.withLock { load in
            let now: ContinuousClock.Instant = runtime.now()
            load.lastChange = (load.lastChange.number + 1, now)
            return body(&load, now)
        }
    }

    private static func nameTaken(_ task: ScheduledTask) -> ScheduleError {
        ScheduleError(.nameTaken, "there is a task \"\(task.name)\" already: give this one another name")
    }
}
