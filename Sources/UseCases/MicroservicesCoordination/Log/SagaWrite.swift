// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The new events of a saga, and its state after them, on their way into the log.
///
/// The row decides: a write counts only if no other came since the saga was read. The token refuses: a coordinator writes nothing
/// once its successor is admitted.
struct SagaWrite: Sendable {
    let record: SagaRecord
    /// The name of the coordinator or the operator.
    let author: String
    /// That of the shard; nil for an operator or a migration, which lock the row.
    var token: FencingToken?
    /// Has the names of the participants, for the events.
    var definition: AnySagaDefinition?
    /// A random number.
    ///
    /// A write whose commit had no answer is sent again, waits for the row, and knows itself by this number.
    var id: Int64?

    private var saga: Saga { record.saga }
    var shard: String { saga.plan.shard(of: saga.id) }
    /// Coordinators of two versions may have writes of one saga in one transaction.
    private var key: [SQLValue] { [saga.id.sqlValue, id.sqlValue] }

    /// Writes sagas, of any shards.
    ///
    /// - Returns: for each, whether it is written; false if the saga has changed since it was read.
    static func apply(_ writes: [SagaWrite], in transaction: any SQLTransaction) throws -> [Result<Bool, SagaError>] {
        let refusals = try refusalsOfStaleTokens(writes, in: transaction)
        let admitted = zip(writes, refusals).filter { $1 == nil }.map(\.0)
        let keys = try update(admitted, in: transaction)
        let written = admitted.filter { keys.contains($0.key) }
        try insertEvents(of: written, in: transaction)
        if written.contains(where: { $0.saga.due == nil }) {
            try transaction.announceChange(of: SagaLogSchema.resultTopic)
        }
        return zip(writes, refusals).map { write, refusal in
            refusal.map { .failure($0) } ?? .success(keys.contains(write.key))
        }
    }

    /// - Returns: the keys of the writes that count.
    private static func update(_ writes: [SagaWrite], in transaction: any SQLTransaction) throws -> Set<[SQLValue]> {
        let given = transaction.given(
            [
                "saga": "text", "version": "text", "shard": "text", "state": "text", "progress": "text",
                "due": "bigint",
                "former_count": "bigint", "count": "bigint", "write": "bigint", "deadline": "bigint",
            ],
            try writes.map { write in
                let (saga, count) = (write.saga, write.record.eventCount)
                return [
                    saga.id.sqlValue, .text(saga.plan.version.description), .text(write.shard),
                    .text(saga.state.rawValue),
                    .text(try StoredJSON.text(of: saga.progress)), saga.due.sqlValue, count.sqlValue,
                    (count + saga.unloggedEvents.count).sqlValue, write.id.sqlValue, saga.deadline.sqlValue,
                ]
            }
        )
        let dialect = transaction.dialect
        // The list of IDs has PostgreSQL use the key, also with a plan from the time when the table was small.
        let rows = try transaction.rows(
            """
            UPDATE sagas SET version = \(sql: given["version"]), shard = \(sql: given["shard"]), state = \(sql: given["state"]),
                progress = \(sql: given["progress"]), due_ms = \(sql: given["due"]), event_count = \(sql: given["count"]),
                write_id = \(sql: given["write"]), deadline_ms = \(sql: given["deadline"]),
                ended_ms = CASE WHEN \(sql: given["state"]) IN ('completed', 'compensated') THEN \(sql: dialect.clock) END
            FROM \(sql: given.source)
            WHERE sagas.id = \(sql: given["saga"]) AND \(sql: dialect.isOne("sagas.id", of: writes.map(\.saga.id.description)))
                AND (event_count = \(sql: given["former_count"]) OR write_id = \(sql: given["write"]))
            RETURNING sagas.id, sagas.write_id
            """
        )
        return Set(rows.map(\.values))
    }

    private static func insertEvents(of writes: [SagaWrite], in transaction: any SQLTransaction) throws {
        let given = transaction.given(
            [
                "saga": "text", "number": "bigint", "kind": "text", "step": "text", "operation": "text",
                "participant": "text",
                "detail": "text", "author": "text", "token": "bigint",
            ],
            writes.flatMap { write in
                zip((write.record.eventCount + 1)..., write.saga.unloggedEvents).map { number, event in
                    [
                        write.saga.id.sqlValue, number.sqlValue, .text(event.kind.rawValue), event.step.sqlValue,
                        (event.operation?.rawValue).sqlValue, write.participant(of: event).sqlValue,
                        event.detail.sqlValue,
                        .text(write.author), write.token.sqlValue,
                    ]
                }
            }
        )
        try transaction.run(
            """
            INSERT INTO saga_events (saga, number, kind, step, operation, participant, detail, author, token, at_ms)
            SELECT \(sql: given.allColumns), (SELECT \(sql: transaction.dialect.clock)) FROM \(sql: given.source) WHERE true
            ON CONFLICT DO NOTHING
            """
        )
    }

    private func participant(of event: SagaEvent) -> String? {
        guard let step = event.step, let operation = event.operation else { return nil }
        return definition?.code(of: PlannedCall(step: step, operation: operation)).participant
    }
}
