// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskScheduler {
    /// Moves a task's successes to the tasks that run after it, in one transaction, so that each runs once.
    func deliverSuccesses(of id: String) async throws {
        let state: LedgerView.DispatchState = view.dispatchState
        var known: (version: Int?, followers: [String]) = (state.version, state.followerIDs[id] ?? [])
        while try await !deliverSuccesses(of: id, to: known.followers, asOf: known.version) {
            let tasks: LedgerTasks = try await read(.all)
            known = (tasks.state.version, tasks.followerIDs[id] ?? [])
        }
    }

    /// Returns false if a deploy may have changed the followers since that version of the scheduler's state.
    private func deliverSuccesses(of id: String, to followers: [String], asOf version: Int?) async throws -> Bool {
        let changed: [String: TaskRecord]? = try await storage.decide(in: name, about: Set(followers + [id])) {
            [timetables] deployment in
            guard deployment.state.version == version else { return nil }
            for success in deployment.records[id]?.undeliveredSuccesses.take() ?? [] {
                for follower in followers { deployment.records[follower]?.follow(success, at: deployment.now) }
            }
            deployment.completeUpdates(of: Array(deployment.records.keys), by: timetables)
            return deployment.records
        }
        for (_, record) in (changed ?? [:]).sorted(by: { $0.key < $1.key }) { reportChanges(of: record) }
        return changed != nil
    }
}

extension LedgerTasks {
    /// The IDs of the active tasks that run after each task, by its ID.
    var followerIDs: [String: [String]] {
        let active: [String: TaskRecord] = records.filter { !$1.isRetired }
        let identifiers: [String: String] = Dictionary(active.map { ($1.name, $0) }) { $1 }
        return active.reduce(into: [:]) { followers, task in
            guard let predecessor = task.value.definition.predecessor.flatMap({ identifiers[$0] }) else { return }
            followers[predecessor, default: []].append(task.key)
        }
    }
}
