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
    ///
    /// A write counts only if that is still so.
    var eventCount: Int

    var input: String { saga.progress.migratedInput ?? firstInput }

    init(_ row: SQLRow, plan: SagaPlan) throws {
        saga = try Saga(row, plan: plan)
        (firstInput, trace, eventCount) = try (row.get("input"), row.get("trace"), row.get("event_count"))
    }
}

extension Saga {
    /// What ``init(_:plan:)`` reads.
    static let columns: SQL = "id, progress, started_ms, deadline_ms, ended_ms"

    init(_ row: SQLRow, plan: SagaPlan) throws {
        let id: SagaID = try row.get("id")
        try self.init(id: id, plan: plan, started: row.get("started_ms"), deadline: row.get("deadline_ms"))
        hasEnded = try row.get("ended_ms", as: UnixTime?.self) != nil
        guard let text: String = try row.get("progress") else { return }
        progress = try SagaJSON.value(Progress.self, of: text, "the row of the saga \(id)")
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
