// SPDX-License-Identifier: Apache-2.0

import Redlock

extension ScheduleLedger {
    /// The newest entry in the account of a task.
    package func newestEntry(of task: TaskStatus, in scheduler: String) async throws -> AccountEntry? {
        try await storage.account(
            of: TaskKey(scheduler: scheduler, task: task.identifier),
            since: nil,
            through: nil,
            limit: 1
        ).first
    }

    /// Visits each entry in the account of the task with an ID once, newest first, with one page in memory at a time.
    ///
    /// - Throws: `StorageError`.
    package func scanAccount(
        of task: String,
        in scheduler: String,
        since start: UnixTime?,
        pageSize: Int = 250,
        _ visit: (AccountEntry) -> Void
    ) async throws {
        let key: TaskKey = TaskKey(scheduler: scheduler, task: task)
        var (end, limit): (UnixTime?, Int) = (nil, pageSize)
        while true {
            let page: [AccountEntry] = try await storage.account(of: key, since: start, through: end, limit: limit)
            guard page.count == limit, let oldest = page.last?.time else { return page.forEach(visit) }
            // The page may end among entries of the same time, so the next one starts with all of them.
            let complete: ArraySlice<AccountEntry> = page.prefix { $0.time > oldest }
            complete.forEach(visit)
            (end, limit) = (oldest, complete.isEmpty ? limit * 2 : pageSize)
        }
    }
}
