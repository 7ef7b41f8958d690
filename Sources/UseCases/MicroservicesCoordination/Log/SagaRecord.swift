// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// A saga as it was read from the log, with what only its calls need.
package struct SagaRecord: Sendable {
    package internal(set) var saga: Saga
    private let firstInput: String
    /// The headers that continue its trace, as JSON.
    let trace: String?
    /// How many of its events the log has.
    var eventCount: Int
    /// How often the row was written; a write counts only if that is still so.
    var revision: Int
    /// What the row shows.
    var logged: (state: SagaState, due: UnixTime?)
    /// The coordinator that has a call in flight, and when that is over at the latest.
    ///
    /// The next holder of the shard leaves the saga to it for as long as it runs.
    var caller: (coordinator: String, end: UnixTime)?

    var input: String { saga.progress.migratedInput ?? firstInput }

    init(_ row: SQLRow, plan: SagaPlan) throws {
        saga = try Saga(row, plan: plan)
        (firstInput, trace, eventCount) = try (row.get("input"), row.get("trace"), row.get("event_count"))
        (revision, logged) = try (row.get("revision"), (row.getCase("state"), row.get("due_ms")))
        caller = try row.get("caller", as: String?.self).map { ($0, try row.get("call_end_ms")) }
    }

    /// Takes the state in which a write has left the row.
    mutating func noteWritten() {
        (eventCount, revision, logged) = (eventCount + saga.unloggedEvents.count, revision + 1, (saga.state, saga.due))
        saga.unloggedEvents = []
    }
}

extension Saga {
    /// What ``init(_:plan:)`` reads.
    static let columns: SQL = "id, state, progress, started_ms, deadline_ms, closed_ms"

    init(_ row: SQLRow, plan: SagaPlan) throws {
        let id: SagaID = try row.get("id")
        try self.init(id: id, plan: plan, started: row.get("started_ms"), deadline: row.get("deadline_ms"))
        guard let text: String = try row.get("progress") else { return }
        do {
            progress = try SagaJSON.value(Progress.self, of: text, "the row of the saga \(id)")
        } catch {
            guard let first = try? StoredJSON.value(FirstProgress.self, of: text), first.format == nil else {
                throw error
            }
            progress = first.converted(for: plan, hasEnded: try (row.getCase("state") as SagaState).isFinal)
        }
        guard plan.stages.indices.contains(progress.stage) else {
            throw SagaError(.undecodable, "the row of the saga \(id) names a stage that \(plan.version) does not have")
        }
    }
}

extension SagaPlan {
    init(_ row: SQLRow) throws {
        self = try SagaJSON.value(SagaPlan.self, of: row.get("plan"), "a row of saga_definitions")
    }
}
