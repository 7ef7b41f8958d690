// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskScheduler {
    /// Moves a task's successes to the tasks that run after it, in one transaction, so that each runs once.
    func deliverSuccesses(of id: String) async throws {
        let known: LedgerView.DispatchState = view.dispatchState
        let followers: [String] = known.followerIDs[id] ?? []
        let changed: [String: TaskRecord] = try await storage.decide(in: name, about: Set(followers + [id])) {
            [timetables] deployment in
            // After a deploy, the followers are unknown until this worker has reconciled.
            guard deployment.state.version == known.version else { return [:] }
            for success in deployment.records[id]?.undeliveredSuccesses.take() ?? [] {
                for follower in followers { deployment.records[follower]?.follow(success, at: deployment.now) }
            }
            for (id, record) in deployment.records {
                deployment.records[id]?.completeUpdate(
                    at: deployment.now,
                    by: try? timetables.timetable(of: id, record)
                )
            }
            return deployment.records
        }
        for (_, record) in changed.sorted(by: { $0.key < $1.key }) { reportChanges(of: record) }
    }
}
