// SPDX-License-Identifier: Apache-2.0

/// The Redis keys in which a ``RedisLedger`` stores one scheduler.
///
/// The number of keys depends only on the number of tasks. All have the prefix `schedule-ledger/`:
///
/// | Key | Type | Content |
/// | --- | --- | --- |
/// | `layout` | string | the version of this key layout |
/// | `SCHEDULER/tasks` | hash | the records, by task |
/// | `SCHEDULER/versions` | hash | their versions, by task |
/// | `SCHEDULER/queue` | sorted set | the tasks, by the time from which they can be reserved |
/// | `SCHEDULER/state` | hash | the scheduler's state, its counter, and the time at which a deploy held reservations |
/// | `SCHEDULER/offers` | hash | the offers of the workers |
/// | `SCHEDULER/workers` | hash | the heartbeats of the workers |
/// | `SCHEDULER/account/TASK/entries` | hash | the run history of a task, by entry name |
/// | `SCHEDULER/account/TASK/attempts` | hash | the name of the newest entry of each occurrence that ran |
/// | `SCHEDULER/account/TASK/times` | sorted set | the entry names, by scheduled time |
/// | `SCHEDULER/account/TASK/ends` | sorted set | the entry names, by end time |
struct RedisLedgerKeys {
    static let layout = "schedule-ledger/layout"
    static let version: String = "3"

    let scheduler: String

    var tasks: String { key("tasks") }
    var versions: String { key("versions") }
    var workers: String { key("workers") }
    var offers: String { key("offers") }
    var queue: String { key("queue") }
    var state: String { key("state") }
    /// The channel that announces changes by an operator or a deploy.
    var changes: String { key("changes") }

    /// Returns the key of the hash that holds the output of a task's recent runs.
    func output(of task: String) -> String { key("account/\(task)/output") }

    func runHistory(of task: String) -> [String] {
        ["entries", "attempts", "times", "ends"].map { key("account/\(task)/\($0)") }
    }

    /// Returns the scheduler name in a ``tasks`` or ``state`` key.
    static func scheduler(of key: String) -> String {
        key.split(separator: "/", omittingEmptySubsequences: false).dropFirst().dropLast().joined(separator: "/")
    }

    private func key(_ end: String) -> String { "schedule-ledger/\(scheduler)/\(end)" }
}
