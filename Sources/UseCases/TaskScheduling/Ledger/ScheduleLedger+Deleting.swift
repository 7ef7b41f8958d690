// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension ScheduleLedger {
    /// Deletes a task with its history, pause and keys.
    ///
    /// A worker that still has the task adds it again as a new task, with no past occurrences due.
    ///
    /// - Returns: whether there was such a task; a former name does not count.
    /// - Throws: `StorageError`.
    @discardableResult
    public func forget(_ task: String, in scheduler: String) async throws -> Bool {
        let tasks: LedgerTasks = try await tasks(of: scheduler)
        let named: Set<String> = Set(
            tasks.records.filter { $1.name == task && $1.retirement?.isForgotten != true }.keys
        )
        let unreadable: Set<String> = tasks.problems[task] == nil ? [] : [task]
        guard !named.isEmpty || !unreadable.isEmpty else { return false }
        for id in named.union(unreadable).sorted() {
            try await clearHistory(of: TaskKey(scheduler: scheduler, task: id))
        }
        try await storage.decide(in: scheduler, about: named.union(unreadable)) { deployment in
            deployment.state.version += 1
            deployment.deletions = unreadable
            for id in named { deployment.records[id]?.forget(in: deployment.state.version, at: deployment.now) }
        }
        return true
    }

    /// Deletes history older than the given age, and unpaused tasks that were retired before then.
    ///
    /// A task that is defined in code is retired once purges have found no worker with it for that long. Nothing runs
    /// again as a result. Workers purge automatically; see ``SchedulerConfiguration/accountLife``.
    ///
    /// - Returns: The number of history entries deleted.
    /// - Throws: `StorageError`, with `invalidArgument` unless the age is positive.
    @discardableResult
    public func purge(_ scheduler: String, olderThan age: Duration) async throws -> Int {
        guard age > .zero else { throw StorageError(.invalidArgument, "a purge needs an age above 0") }
        let tasks: LedgerTasks = try await tasks(of: scheduler)
        var count: Int = 0
        for id in (Array(tasks.records.keys) + tasks.problems.keys).sorted() {
            count += try await storage.purge(TaskKey(scheduler: scheduler, task: id), endedBefore: tasks.now - age)
        }
        try await retireUnofferedTasks(among: tasks, of: scheduler, after: max(age, LedgerWorkers.heartbeatRetention))
        // A crontab line that is still being rolled out needs the tasks that were retired since its first offer.
        let offers: [UnixTime] = tasks.state.firstOffers.values.flatMap { $0.values.map(\.time) }
        let limit: UnixTime = offers.reduce(tasks.now - max(age, LedgerWorkers.heartbeatRetention), min)
        let old: Set<String> = Set(tasks.records.filter { $1.isPurgeable(before: limit) }.keys)
        guard !old.isEmpty else { return count }
        for id in old.sorted() { try await clearHistory(of: TaskKey(scheduler: scheduler, task: id)) }
        try await storage.decide(in: scheduler, about: old) { deployment in
            deployment.state.version += 1
            deployment.deletions = Set(deployment.records.filter { $1.isPurgeable(before: limit) }.keys)
        }
        return count
    }

    /// Notes which tasks of code no worker has, and retires those that have been without one for the given time.
    private func retireUnofferedTasks(among tasks: LedgerTasks, of scheduler: String, after age: Duration) async throws
    {
        let offers: [Offer] = try await storage.workers(of: scheduler, within: LedgerWorkers.heartbeatRetention)
            .reports.compactMap(\.offer)
        // Without workers, nothing tells which tasks the code has.
        guard !offers.isEmpty else { return }
        let since: [String: UnixTime] = tasks.records.reduce(into: [:]) { since, entry in
            let record: TaskRecord = entry.value
            guard record.source == nil, !record.isRetired, !offers.contains(where: { $0.tasks[record.name] != nil })
            else { return }
            since[entry.key] = tasks.state.unofferedSince?[entry.key] ?? tasks.now
        }
        let expired: Set<String> = Set(since.filter { tasks.now - $0.value >= age }.keys)
        guard !expired.isEmpty || since != tasks.state.unofferedSince ?? [:] else { return }
        try await storage.decide(in: scheduler, about: expired) { [timetables] deployment in
            guard deployment.state.version == tasks.state.version else { return }
            let remaining: [String: UnixTime] = since.filter { !expired.contains($0.key) }
            deployment.state.unofferedSince = remaining.isEmpty ? nil : remaining
            if !expired.isEmpty { deployment.state.version += 1 }
            for (id, var record) in deployment.records {
                // A run that is still open has had no worker to end it for just as long.
                for run in record.open where run.state == .running { record.end(run, as: .lost, at: deployment.now) }
                record.retire(
                    in: deployment.state.version,
                    removal: record.cursor.time,
                    at: deployment.now,
                    by: try? timetables.timetable(of: id, record)
                )
                deployment.records[id] = record
            }
            deployment.completeUpdates(of: Array(expired), by: timetables)
        }
    }

    func clearHistory(of task: TaskKey) async throws {
        try await (storage as? any RunOutputStorage)?.changeOutput(of: task, storing: nil) { $0 }
        _ = try await storage.purge(task, endedBefore: UnixTime(milliseconds: .max))
    }
}
