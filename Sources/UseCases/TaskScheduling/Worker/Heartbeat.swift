// SPDX-License-Identifier: Apache-2.0

/// What a worker announced to the ledger, and what it knew then.
struct Heartbeat: Sendable {
    let tasks: [ScheduledTask]
    let scope: CrontabScope?
    let pending: PendingSchedules
    let problems: [WorkerProblem]
    /// One consistent reading, from before that of the workers.
    let records: [String: TaskRecord]
    let workers: LedgerWorkers
    let live: [WorkerReport]
    /// Also those that were live before an outage of the ledger, because they may not have reconnected yet.
    let present: [WorkerReport]

    /// Whether it may be a crontab line, and no worker would start it.
    func isAbandoned(_ task: String) -> Bool {
        (scope != nil || Crontab.isDerived(task))
            && !live.contains { $0.isDraining != true && $0.definitions[task] != nil }
    }
}
