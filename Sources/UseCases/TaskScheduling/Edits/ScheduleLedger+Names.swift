// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Follows a crontab line through the names that edits have given it.
extension ScheduleLedger {
    package func currentName(of task: String, in scheduler: String) async throws -> String {
        guard let old = try await storage.tasks(of: scheduler, named: [task]).records[task], old.currentName != nil,
            let renamed = old.retirement?.time
        else { return task }
        let records: [String: TaskRecord] = try await storage.tasks(of: scheduler, named: nil).records
        // An intermediate name may be deleted, or taken by another line, which then leaves it later or never.
        let heirs: [(name: String, renames: [Int64])] = records.compactMap { name, record in
            guard !record.isRetired, let times = record.renameTimes, times[task] == renamed else { return nil }
            return (name, times.values.filter { $0 >= renamed }.map(\.milliseconds).sorted() + [.max])
        }
        if let heir = heirs.min(by: { $0.renames.lexicographicallyPrecedes($1.renames) }) { return heir.name }
        // The line is removed, or has had too many names since.
        var names: [String] = []
        var next: String? = task
        while let name = next, !names.contains(name), let record = records[name] {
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

    /// The name under which a trigger or backfill used the key, so that an edit does not repeat it; otherwise the current name.
    package func name(of task: String, in scheduler: String, forKey key: String, isBackfill: Bool = false) async throws
        -> String
    {
        let names: [String] = try await names(of: task, in: scheduler)
        guard names.count > 1, let current = names.last else { return task }
        let identifier: String = isBackfill ? TaskRecord.backfillIdentifier(key) : TaskRecord.triggerIdentifier(key)
        let renameTimes: [String: UnixTime] =
            try await storage.tasks(of: scheduler, named: [current]).records[current]?.renameTimes ?? [:]
        for name in names.reversed() {
            guard let run = try await run(identifier, of: name, in: scheduler) else { continue }
            // Later runs belong to another line, which has taken the name.
            if let renamed = renameTimes[name], run.endTime.map({ $0 > renamed }) ?? true { continue }
            return name
        }
        return current
    }
}
