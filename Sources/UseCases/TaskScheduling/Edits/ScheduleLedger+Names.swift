// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Resolves the task names that operators give to commands.
extension ScheduleLedger {
    package func currentName(of task: String, in scheduler: String) async throws -> String {
        try await renames(of: task, in: scheduler).currentName(of: task)
    }

    /// The tasks that have its history, oldest first.
    package func names(of task: String, in scheduler: String) async throws -> [String] {
        try await renames(of: task, in: scheduler).names(of: task)
    }

    /// The name under which a trigger or backfill used the key, so that an edit does not repeat it; otherwise the current name.
    package func name(of task: String, in scheduler: String, forKey key: String, isBackfill: Bool = false) async throws
        -> String
    {
        let renames: TaskRenames = try await renames(of: task, in: scheduler)
        let (names, times) = (renames.names(of: task), renames.times(of: task))
        guard names.count > 1, let current = names.last else { return task }
        let identifier: String = isBackfill ? TaskRecord.backfillIdentifier(key) : TaskRecord.triggerIdentifier(key)
        for name in names.reversed() {
            guard let run = try await run(identifier, of: name, in: scheduler) else { continue }
            // Later runs belong to another line, which has taken the name.
            if let renamed = times[name], run.endTime.map({ $0 > renamed }) ?? true { continue }
            return name
        }
        return current
    }

    /// Reads the other tasks only if this one was renamed.
    private func renames(of task: String, in scheduler: String) async throws -> TaskRenames {
        let records: [String: TaskRecord] = try await storage.tasks(of: scheduler, named: [task]).records
        guard records[task]?.currentName != nil else { return TaskRenames(records) }
        return TaskRenames(try await storage.tasks(of: scheduler, named: nil).records)
    }
}
