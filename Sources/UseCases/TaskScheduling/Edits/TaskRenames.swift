// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Follows a crontab line through the names that edits have given it.
struct TaskRenames {
    private let records: [String: TaskRecord]
    /// The task that has taken over from each former name.
    private var heirs: [String: String] = [:]

    init(_ records: [String: TaskRecord]) {
        self.records = records
        for (name, record) in records {
            // The time identifies the line, because another one may have taken and left the same name since.
            for (former, renamed) in record.renameTimes ?? [:] where records[former]?.retirement?.time == renamed {
                // During a rename, both records have the former names.
                if heirs[former] == nil || record.currentName == nil { heirs[former] = name }
            }
        }
    }

    /// The task that continues its line; only the next one if the line has had too many names since.
    func successor(of task: String) -> String? {
        guard let next = records[task]?.currentName else { return nil }
        return heirs[task] ?? (records[next] == nil ? nil : next)
    }

    /// The last name of the task's line.
    func currentName(of task: String) -> String {
        var visited: Set<String> = [task]
        var name: String = task
        while let next = successor(of: name), visited.insert(next).inserted { name = next }
        return name
    }

    /// The tasks that have its history, oldest first.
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
