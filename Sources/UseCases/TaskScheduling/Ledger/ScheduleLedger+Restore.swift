// SPDX-License-Identifier: Apache-2.0

import Redlock

extension ScheduleLedger {
    /// Skips everything that may have run since the backup from which the ledger was restored.
    ///
    /// - Returns: how many runs that is.
    package func skipAfterRestore(_ task: String, in scheduler: String) async throws -> Int {
        try await decide(task, scheduler) { record, reading, timetable in
            record.skipAfterRestore(at: reading.now, by: try timetable())
        }
    }
}

extension TaskRecord {
    mutating func skipAfterRestore(at now: UnixTime, by timetable: Timetable) -> Int {
        var count: Int = backfillCount(by: timetable)
        backfills = []
        open += retirement?.pendingRuns ?? []
        retirement?.pendingRuns?.removeAll()
        for index in open.indices where open[index].due <= now { open[index].isOnlyAttempt = true }
        for run in open where run.due <= now {
            end(run, as: .interrupted(reason: "the ledger was restored, and the outcome is unknown"), at: now)
            count += 1
        }
        // Older versions cannot read a new reason.
        leaveOutDue(because: .paused, at: now, by: timetable)
        for case .omission(let omission) in news where pause == nil { count += omission.count }
        return count
    }
}
