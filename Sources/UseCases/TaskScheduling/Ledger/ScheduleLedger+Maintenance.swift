// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The pause of a whole scheduler, for a maintenance window.
extension ScheduleLedger {
    /// Pauses a scheduler, including the tasks that are added later; triggered runs and runs in progress continue.
    ///
    /// - Returns: The names of the tasks that were not paused before.
    /// - Throws: ``ScheduleError`` if a task cannot be read; `StorageError`.
    @discardableResult
    public func pauseAll(in scheduler: String, note: String? = nil) async throws -> [String] {
        try await changePause(of: scheduler) { deployment in
            let earlier: TaskRecord.Pause? = deployment.state.pause
            let pause: TaskRecord.Pause = .init(since: earlier?.since ?? deployment.now, note: note ?? earlier?.note)
            deployment.state.pause = pause
            for id in deployment.records.keys { deployment.records[id]?.schedulerPause = pause }
        }
    }

    /// Ends the pause of a scheduler; tasks that were paused individually stay paused.
    ///
    /// Occurrences that were due during the pause are skipped, unless `isCatchingUp` applies the ``CatchUp`` policy.
    ///
    /// - Returns: The names of the tasks that run again.
    /// - Throws: ``ScheduleError`` if a task cannot be read or its schedule cannot be evaluated; `StorageError`.
    @discardableResult
    public func resumeAll(in scheduler: String, isCatchingUp: Bool = false) async throws -> [String] {
        try await changePause(of: scheduler) { [timetables] deployment in
            deployment.state.pause = nil
            for (id, record) in deployment.records where record.schedulerPause != nil {
                deployment.records[id]?.resume(
                    from: \.schedulerPause,
                    isCatchingUp: isCatchingUp,
                    at: deployment.now,
                    by: try timetables.timetable(of: id, record)
                )
            }
        }
    }

    /// Changes all tasks in one transaction, and returns the names of those that it has paused or resumed.
    private func changePause(of scheduler: String, _ change: @escaping @Sendable (inout Deployment) throws -> Void)
        async throws -> [String]
    {
        try await changeAllTasks(of: scheduler) { deployment in
            let before: [String: TaskRecord] = deployment.records
            try change(&deployment)
            return deployment.records.filter { $1.isSuspended != before[$0]?.isSuspended }.map(\.value.name).sorted()
        }
    }
}
