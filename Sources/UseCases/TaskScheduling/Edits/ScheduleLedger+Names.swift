// SPDX-License-Identifier: Apache-2.0

/// Follows a crontab line through the names that edits have given it.
extension ScheduleLedger {
    package func currentName(of task: String, in scheduler: String) async throws -> String {
        var names: [String] = []
        var next: String? = task
        while let name = next, !names.contains(name),
            let record = try await storage.tasks(of: scheduler, named: [name]).records[name]
        {
            names.append(name)
            next = record.currentName
        }
        return names.last ?? task
    }

    /// The tasks that have its history, oldest first.
    package func names(of task: String, in scheduler: String) async throws -> [String] {
        let current: String = try await currentName(of: task, in: scheduler)
        let former: [String] =
            try await storage.tasks(of: scheduler, named: [current]).records[current]?.formerNames ?? []
        return (task == current || former.contains(task) ? [] : [task]) + former + [current]
    }
}
