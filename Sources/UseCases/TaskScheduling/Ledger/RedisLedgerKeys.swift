// SPDX-License-Identifier: Apache-2.0

/// Where a ``RedisLedger`` keeps what it knows of one scheduler.
///
/// How many keys there are depends on the number of tasks alone. All begin with `schedule-ledger/`, behind which stands:
///
/// | Key | Type | What it has |
/// | --- | --- | --- |
/// | `layout` | string | the version of this table |
/// | `SCHEDULER/tasks` | hash | the records, by task |
/// | `SCHEDULER/versions` | hash | their versions, by task |
/// | `SCHEDULER/queue` | sorted set | the tasks, by the time from which they can be reserved |
/// | `SCHEDULER/state` | hash | the scheduler's state, its counter, and until when reservations wait for a deploy |
/// | `SCHEDULER/offers` | hash | the offers of the workers |
/// | `SCHEDULER/workers` | hash | what workers say of themselves |
/// | `SCHEDULER/account/TASK/entries` | hash | the account of a task, by the names of its entries |
/// | `SCHEDULER/account/TASK/attempts` | hash | the name of the newest entry about each occurrence that ran |
/// | `SCHEDULER/account/TASK/times` | sorted set | the names of the entries, by the time that they are about |
/// | `SCHEDULER/account/TASK/ends` | sorted set | the names of the entries, by their end |
struct RedisLedgerKeys {
    static let layout = "schedule-ledger/layout"
    static let version: String = "2"

    let scheduler: String

    var tasks: String { key("tasks") }
    var versions: String { key("versions") }
    var workers: String { key("workers") }
    var offers: String { key("offers") }
    var queue: String { key("queue") }
    var state: String { key("state") }
    /// The channel where it is told that an operator or a deploy has changed a task.
    var changes: String { key("changes") }

    /// A hash of the output of recent runs.
    func output(of task: String) -> String { key("account/\(task)/output") }

    func account(of task: String) -> [String] {
        ["entries", "attempts", "times", "ends"].map { key("account/\(task)/\($0)") }
    }

    /// The scheduler whose ``tasks`` or ``state`` a key is.
    static func scheduler(of key: String) -> String {
        key.split(separator: "/", omittingEmptySubsequences: false).dropFirst().dropLast().joined(separator: "/")
    }

    private func key(_ end: String) -> String { "schedule-ledger/\(scheduler)/\(end)" }
}
