// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Follows a crontab line through the names that edits have given it.
struct TaskRenames {
    private let records: [String: TaskRecord]
    /// The task that has taken over from each former name, and the time of its latest rename.
    private var heirs: [String: (name: String, renamed: UnixTime)] = [:]

    init(_ records: [String: TaskRecord]) {
        self.records = records
        for (name, record) in records {
            guard let times = record.renameTimes, let latest = times.values.max() else { continue }
            // The time identifies the line, because another one may have taken and left the same name since.
            for (former, renamed) in times where records[former]?.retirement?.time == renamed {
                // During a rename, two records have the same former names.
                if heirs[former].map({ $0.renamed < latest }) ?? true { heirs[former] = (name, latest) }
            }
        }
    }

    /// The task that continues the line; beyond the limit of former names, the next name in the chain.
    func successor(of task: String) -> String? {
        guard let record = records[task], let next = record.currentName else { return nil }
        return heirs[task]?.name ?? (records[next] != nil || record.retirement?.pendingRuns != nil ? next : nil)
    }

    /// The last name of the task's line that has a record.
    func currentName(of task: String) -> String {
        var visited: Set<String> = [task]
        var name: String = task
        while let next = successor(of: name), records[next] != nil, visited.insert(next).inserted { name = next }
        return name
    }

    /// The names under which the task's history is stored, oldest first.
    func names(of task: String) -> [String] {
        let current: String = currentName(of: task)
        let former: [String] = records[current]?.formerNames ?? []
        return (task == current || former.contains(task) ? [] : [task]) + former + [current]
    }

    /// When the task's line left each former name.
    func times(of task: String) -> [String: UnixTime] {
        records[currentName(of: task)]?.renameTimes ?? [:]
    }
}
