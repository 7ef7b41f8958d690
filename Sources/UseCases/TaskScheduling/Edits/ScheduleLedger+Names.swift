// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Resolves the task names that operators give to commands.
extension ScheduleLedger {
    package func currentName(of task: String, in scheduler: String) async throws -> String {
        try await renames(of: task, in: scheduler).currentName(of: task)
    }

    /// The names under which the task's history is stored, oldest first.
    package func names(of task: String, in scheduler: String) async throws -> [String] {
        try await renames(of: task, in: scheduler).names(of: task)
    }

    /// The name under which a trigger used the key; otherwise the current name.
    package func name(of task: String, in scheduler: String, forKey key: String) async throws -> String {
        try await name(of: task, in: scheduler, withRun: TaskRecord.triggerIdentifier(key))
    }

    /// The name under which the result of an occurrence is recorded; otherwise the current name.
    func name(of task: String, in scheduler: String, withRun identifier: String?) async throws -> String {
        let renames: TaskRenames = try await renames(of: task, in: scheduler)
        let (names, current): ([String], String) = (renames.names(of: task), renames.currentName(of: task))
        guard names.count > 1, let identifier else { return current }
        return try await storage.result(of: identifier, among: names, renames.times(of: task), in: scheduler)?.name
            ?? current
    }

    private func renames(of task: String, in scheduler: String) async throws -> TaskRenames {
        TaskRenames(try await tasks(following: task, in: scheduler).records)
    }

    /// Reads the task, and the other tasks only if it was renamed.
    func tasks(following task: String, in scheduler: String) async throws -> LedgerTasks {
        let tasks: LedgerTasks = try await storage.tasks(of: scheduler, named: [task])
        return tasks.records[task]?.currentName == nil ? tasks : try await storage.tasks(of: scheduler, named: nil)
    }
}

extension LedgerStorage {
    /// The successful or else the latest attempt of an occurrence, given a line's names, oldest first, and when it left each.
    func result(of identifier: String, among names: [String], _ times: [String: UnixTime], in scheduler: String)
        async throws -> (name: String, run: RunRecord)?
    {
        var latest: (name: String, run: RunRecord)?
        for name in names.reversed() {
            guard let run = try await run(identifier, of: name, in: scheduler) else { continue }
            // Later runs belong to another line, which has taken the name.
            if let renamed = times[name], run.endTime.map({ $0 > renamed }) ?? true { continue }
            if run.state == .succeeded { return (name, run) }
            if run.attempt > latest?.run.attempt ?? 0 { latest = (name, run) }
        }
        return latest
    }
}
