// SPDX-License-Identifier: Apache-2.0

extension ScheduleLedger {
    /// Changes the state and all tasks of a scheduler in one transaction, and tells its workers.
    ///
    /// - Throws: ``ScheduleError`` if a task cannot be read; the error of the change.
    func changeAllTasks<Answer: Sendable>(
        of scheduler: String,
        _ change: @escaping @Sendable (inout Deployment) throws -> Answer
    ) async throws -> Answer {
        while true {
            let tasks: LedgerTasks = try await tasks(of: scheduler)
            if let problem = tasks.problems.values.first { throw problem }
            let answer: Answer? = try await storage.decide(in: scheduler, about: Set(tasks.records.keys)) {
                [timetables] deployment in
                // A deploy may have added a task since the read.
                guard deployment.state.version == tasks.state.version else { return nil }
                let before: Deployment = deployment
                let answer: Answer = try change(&deployment)
                guard deployment.state != before.state || deployment.records != before.records else { return answer }
                deployment.completeUpdates(of: Array(deployment.records.keys), by: timetables)
                deployment.state.version += 1
                return answer
            }
            if let answer { return answer }
        }
    }
}
