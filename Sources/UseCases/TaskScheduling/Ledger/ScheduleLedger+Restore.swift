// SPDX-License-Identifier: Apache-2.0

import Redlock

extension ScheduleLedger {
    /// Makes this a scheduler's ledger, and skips everything that may have run under another one or since a backup.
    ///
    /// Workers start nothing with a new or emptied ledger until this is called. Its first worker then stops those of
    /// any other ledger.
    ///
    /// - Returns: how many runs were skipped, by task name.
    /// - Throws: ``ScheduleError`` if a task cannot be read or its schedule cannot be evaluated; `StorageError`.
    @discardableResult
    public func afterRestore(_ scheduler: String) async throws -> [String: Int] {
        try await afterRestore(scheduler, replacing: nil, opening: nil)
    }

    /// Skips everything that may have run since a restore, and starts a new generation of the ledger.
    ///
    /// - Parameters:
    ///   - scheduler: The name of the scheduler.
    ///   - generation: The expected generation; nothing changes if it differs, so only one worker reacts to a restore.
    ///   - incident: The incident that this worker reports.
    func afterRestore(_ scheduler: String, replacing generation: Int64?, opening incident: ScheduleIncident?)
        async throws
        -> [String: Int]
    {
        try await changeAllTasks(of: scheduler) { [timetables] deployment in
            guard deployment.state.generation == generation ?? deployment.state.generation else { return [:] }
            var counts: [String: Int] = [:]
            for (id, var record) in deployment.records {
                let count: Int = record.skipAfterRestore(
                    at: deployment.now,
                    by: try timetables.timetable(of: id, record)
                )
                if !record.isRetired { counts[record.name] = count }
                deployment.records[id] = record
            }
            deployment.state.generation = max(deployment.now.milliseconds, deployment.state.generation + 1)
            deployment.state.incidents += incident.map { [$0] } ?? []
            return counts
        }
    }
}
