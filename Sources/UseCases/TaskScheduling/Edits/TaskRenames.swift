// SPDX-License-Identifier: Apache-2.0

import Redlock

/// Follows a crontab line through the names that edits have given it.
struct TaskRenames {
    private let records: [String: TaskRecord]
    /// The live task that each former name refers to, with the times of its renames since it left that name.
    private var heirs: [String: (name: String, renames: [Int64])] = [:]

    init(_ records: [String: TaskRecord]) {
        self.records = records
        for (name, record) in records where !record.isRetired {
            guard let times = record.renameTimes else { continue }
            for (former, renamed) in times where records[former]?.retirement?.time == renamed {
                // An intermediate name may be taken by another line, which then leaves it later or never.
                let renames: [Int64] = times.values.filter { $0 >= renamed }.map(\.milliseconds).sorted() + [.max]
                if heirs[former]?.renames.lexicographicallyPrecedes(renames) == true { continue }
                heirs[former] = (name, renames)
            }
        }
    }

    /// The live task of its line; or the next name, if the line is removed or has had too many names since.
    func successor(of task: String) -> String? {
        guard let next = records[task]?.currentName else { return nil }
        return heirs[task]?.name ?? (records[next] == nil ? nil : next)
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
