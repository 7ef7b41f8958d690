// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a worker's files say about the tasks that it lacks.
package struct CrontabScope: Sendable {
    let host: String
    /// The names of the files and directories that it reads; their parents may change with each deploy.
    private let roots: Set<Substring>
    /// Why files cannot be used, by absolute path.
    let rejections: [String: String]
    private let namesInComments: Set<String>
    /// The files in use, including the previous versions of rejected ones.
    private let usedFiles: Set<String>
    /// The tasks that reloads removed; the time is nil if another task came instead, or once the task is retired.
    private var removals: [String: UnixTime?] = [:]

    package init(
        host: String,
        paths: [String],
        rejections: [String: String],
        namesInComments: Set<String>,
        usedFiles: Set<String> = []
    ) {
        self.usedFiles = usedFiles
        (self.host, self.rejections, self.namesInComments) = (host, rejections, namesInComments)
        roots = Set(paths.compactMap { $0.split(separator: "/").last })
    }

    /// Whether the task may be in a file that cannot be used.
    func mayHide(_ source: TaskSource?) -> Bool {
        guard let source, !rejections.isEmpty else { return !rejections.isEmpty }
        let names: [Substring] = source.file.split(separator: "/").suffix(2)
        return rejections.keys.contains { $0.split(separator: "/").last.map(names.contains) == true }
    }

    /// Whether a task that this worker lacks was removed; otherwise its own workers may only be down.
    func hasRemoved(_ name: String, _ source: TaskSource?) -> Bool {
        if namesInComments.contains(name) || removals[name] != nil { return true }
        guard !mayHide(source) else { return false }
        guard let source else { return Crontab.isDerived(name) }
        return reads(source) && (Crontab.isDerived(name) || source.host == host)
    }

    /// Whether this worker has read a file of that name, or a directory of that name.
    func reads(_ source: TaskSource) -> Bool {
        !mayHide(source) && !roots.isDisjoint(with: source.file.split(separator: "/").suffix(2))
    }

    /// The ledger accounts for the absence of a retired line, from the first worker that loads it again.
    mutating func noteRetirements(in records: [String: TaskRecord]) {
        for (name, time) in removals where time != nil && records[name]?.isRetired == true {
            removals.updateValue(nil, forKey: name)
        }
    }

    /// Follows a step of the ledger's clock.
    mutating func shift(by step: Duration) {
        removals = removals.mapValues { time in time.map { $0 + step } }
    }

    /// Returns the tasks of a load, with the times at which each was loaded and removed.
    mutating func load(
        _ tasks: [ScheduledTask],
        replacing old: [ScheduledTask],
        of previous: CrontabScope?,
        at now: UnixTime
    )
        -> [ScheduledTask]
    {
        var old: [String: ScheduledTask] = Dictionary(uniqueKeysWithValues: old.map { ($0.name, $0) })
        let hasArrivals: Bool = tasks.contains { old[$0.name] == nil }
        removals = previous?.removals ?? [:]
        var tasks: [ScheduledTask] = tasks
        for (index, task) in tasks.enumerated() {
            let same: ScheduledTask? = old.removeValue(forKey: task.name)
            let isUnchanged: Bool = same?.definition.schedule == task.definition.schedule
            tasks[index].source?.host = host
            tasks[index].source?.loaded = now
            tasks[index].scheduledSince = isUnchanged ? same?.scheduledSince : now
            tasks[index].removal = isUnchanged ? same?.removal : removals.removeValue(forKey: task.name) ?? nil
        }
        // A file that is refused loses all its tasks, and none of them was removed on purpose.
        for task in old.values where !mayHide(task.source) || usedFiles.contains(task.source?.file ?? "") {
            removals.updateValue(hasArrivals ? nil : now, forKey: task.name)
        }
        return tasks
    }
}
