// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The tasks that a worker has; the ledger stores it with the worker's heartbeat whenever it changes.
package struct Offer: Hashable, Sendable, Codable {
    /// A version of a task.
    package struct Entry: Hashable, Sendable, Codable {
        /// The digest of the task's definition.
        var digest: String
        var revision: Int?
        /// The digest of the task's crontab line.
        var line: String?
    }

    /// The version of each task, by name.
    var tasks: [String: Entry] = [:]
    /// The names of the rejected files of which the worker has no earlier version; their tasks count as offered.
    var unreadFiles: [String] = []
    /// The keys of the worker's current ``WorkerProblem`` values.
    var problems: [String] = []
    /// The worker's record format; nil before version 3, whose offers lack the fields below too.
    var format: Int? = TaskRecord.currentVersion
    var hasCrontabs: Bool?
    var tags: [String]?
    /// Whether the worker has been unable to use the lock servers for as long as a dead worker is waited for.
    var lacksLocks: Bool?

    func mayHaveInUnreadFile(_ source: TaskSource) -> Bool {
        let names: [Substring] = source.file.split(separator: "/").suffix(2)
        return unreadFiles.contains { names.isEmpty || names.contains($0[...]) }
    }
}

extension TaskRecord {
    /// The version of the task that is in effect.
    var offer: Offer.Entry { Offer.Entry(digest: definition.digest, revision: revision, line: source?.digest) }
}

/// The state of a worker's crontab files.
package struct CrontabFileState: Sendable {
    let problems: [WorkerProblem]
    let unreadFiles: [String]

    /// - Parameters:
    ///   - host: The name of the worker's host.
    ///   - rejections: The reason why each rejected file cannot be used, by absolute path.
    ///   - usedFiles: The files in use, including the previous versions of rejected ones.
    package init(host: String, rejections: [String: String] = [:], usedFiles: Set<String> = []) {
        let sorted: [(path: String, reason: String)] = rejections.sorted { $0.key < $1.key }.map { ($0, $1) }
        problems = sorted.map { WorkerProblem(kind: .rejected, subject: $0, reason: "on \(host), \($1)", cause: $1) }
        unreadFiles = sorted.filter { !usedFiles.contains($0.path) }.compactMap {
            $0.path.split(separator: "/").last.map(String.init)
        }
    }
}

/// The tasks that a worker has loaded, with their load times.
struct LoadedTasks: Sendable {
    /// The tasks by name.
    var tasks: [String: ScheduledTask] = [:]
    /// The instant at which the current version of each task was loaded, by name.
    var loadTimes: [String: ContinuousClock.Instant] = [:]
    /// The instant at which each task was removed, kept until the ledger has heard of the worker's tasks again.
    var removalTimes: [String: ContinuousClock.Instant] = [:]
    /// The state of the crontab files, or nil if the tasks are defined in code.
    var crontabState: CrontabFileState?
    /// The sequence number and instant of the last change to the tasks.
    var lastChange: (number: Int, moment: ContinuousClock.Instant?) = (0, nil)

    mutating func set(_ task: ScheduledTask?, named name: String, at now: ContinuousClock.Instant) {
        if tasks[name]?.offer != task?.offer { loadTimes[name] = task.map { _ in now } }
        if task == nil, tasks[name]?.source != nil { removalTimes[name] = now }
        tasks[name] = task
    }
}
