// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The new events of a saga, and its state after them, on their way into the log.
///
/// The row decides: a write counts only if no other came since the saga was read. The token refuses: once its successor is admitted,
/// a coordinator can only log the results of the calls that it has announced.
struct SagaWrite: Sendable {
    let record: SagaRecord
    /// The name of the coordinator or the operator.
    let author: String
    /// That of the shard; nil for an operator or a migration, which lock the row.
    var token: FencingToken?
    /// Whether it only logs results, and leaves the saga to the holder of the shard.
    var isHandOver: Bool = false
    /// Has the names of the participants, for the events.
    var definition: AnySagaDefinition?
    /// A random number.
    ///
    /// A write whose commit had no answer is sent again, waits for the row, and knows itself by this number.
    var id: Int64?

    private var saga: Saga { record.saga }
    var requiredToken: FencingToken? { isHandOver ? nil : token }
    var shard: String { saga.plan.shard(of: saga.id) }
    /// Coordinators of two versions may have writes of one saga in one transaction.
    private var key: [SQLValue] { [saga.id.sqlValue, id.sqlValue] }

    /// Writes sagas, of any shards.
    ///
    /// - Returns: for each, whether it is written; false if the saga has changed since it was read.
    static func apply(_ writes: [SagaWrite], in transaction: any SQLTransaction) throws -> [Result<Bool, SagaError>] {
        try results(of: writes, transaction.rows(ofEach: statements(of: writes, transaction.dialect)))
    }

    /// No statement depends on the rows of another, so they can be pipelined.
    static func statements(of writes: [SagaWrite], _ dialect: SQLDialect) throws -> [SQL] {
        let topics: [String] =
            (writes.contains { $0.saga.result != nil } ? [SagaLogSchema.resultTopic] : [])
            + (writes.contains(where: \.isHandOver) ? [SagaLogSchema.workTopic] : [])
        let tokens: SQL = try tokens(of: writes, dialect)
        let logged: [SagaWrite] = writes.filter { !$0.saga.unloggedEvents.isEmpty }
        // The lock admits a successor either before these writes or after them.
        return try [tokens + " " + dialect.forShare, update(writes, tokens, dialect)]
            + (logged.isEmpty ? [] : [insertEvents(of: logged, dialect)]) + topics.compactMap(dialect.announcement)
    }

    static func results(of writes: [SagaWrite], _ rows: [[SQLRow]]) throws -> [Result<Bool, SagaError>] {
        let tokens: [String: FencingToken] = try Dictionary(
            uniqueKeysWithValues: rows[0].map { try ($0.get("shard"), $0.get("token")) }
        )
        let written: Set<[SQLValue]> = Set(rows[1].map(\.values))
        return writes.map { write in
            if written.contains(write.key) { return .success(true) }
            let highest: FencingToken = tokens[write.shard] ?? FencingToken(rawValue: 0)
            guard let token = write.requiredToken, token != highest else { return .success(false) }
            return .failure(.staleCoordinator(of: write.shard, token, highest: highest))
        }
    }

    /// A compare-and-set, which returns the keys of the writes that it has applied, now or in an earlier attempt.
    private static func update(_ writes: [SagaWrite], _ tokens: SQL, _ dialect: SQLDialect) throws -> SQL {
        let given = dialect.given(
            [
                "saga": "text", "version": "text", "shard": "text", "state": "text", "progress": "text",
                "due": "bigint",
                "revision": "bigint", "count": "bigint", "write": "bigint", "deadline": "bigint", "token": "bigint",
                "caller": "text", "call_end": "bigint",
            ],
            try writes.map { write in
                let (saga, count) = (write.saga, write.record.eventCount)
                return [
                    saga.id.sqlValue, .text(saga.plan.version.description), .text(write.shard),
                    .text(saga.state.rawValue),
                    .text(try StoredJSON.text(of: saga.progress)), saga.due.sqlValue, write.record.revision.sqlValue,
                    (count + saga.unloggedEvents.count).sqlValue, write.id.sqlValue, saga.deadline.sqlValue,
                    write.requiredToken.sqlValue, (write.record.caller?.coordinator).sqlValue,
                    (write.record.caller?.end).sqlValue,
                ]
            }
        )

        // The list of IDs has PostgreSQL use the key, also with a plan from the time when the table was small.
        return try """
        UPDATE sagas SET version = \(sql: given["version"]), shard = \(sql: given["shard"]), state = \(sql: given["state"]),
            progress = \(sql: given["progress"]), due_ms = \(sql: given["due"]), event_count = \(sql: given["count"]),
            write_id = \(sql: given["write"]), deadline_ms = \(sql: given["deadline"]), revision = \(sql: given["revision"]) + 1,
            caller = \(sql: given["caller"]), call_end_ms = \(sql: given["call_end"]),
            closed_ms = CASE WHEN \(sql: given["state"]) IN ('completed', 'compensated') AND \(sql: given["due"]) IS NULL
                THEN coalesce(closed_ms, \(sql: dialect.clock)) END
        FROM \(sql: given.source)
        WHERE sagas.id = \(sql: given["saga"]) AND \(sql: dialect.isOne("sagas.id", of: writes.map(\.saga.id.description)))
            AND (write_id = \(sql: given["write"]) OR sagas.revision = \(sql: given["revision"]) AND \(sql: isAdmitted(given, by: tokens)))
        RETURNING sagas.id, sagas.write_id
        """
    }

    private static func insertEvents(of writes: [SagaWrite], _ dialect: SQLDialect) -> SQL {
        let given = dialect.given(
            [
                "saga": "text", "number": "bigint", "kind": "text", "step": "text", "operation": "text",
                "participant": "text",
                "detail": "text", "author": "text", "token": "bigint", "write": "bigint",
            ],
            writes.flatMap { write in
                zip((write.record.eventCount + 1)..., write.saga.unloggedEvents).map { number, event in
                    [
                        write.saga.id.sqlValue, number.sqlValue, .text(event.kind.rawValue), event.step.sqlValue,
                        (event.operation?.rawValue).sqlValue, write.participant(of: event).sqlValue,
                        event.detail.sqlValue,
                        .text(write.author), write.token.sqlValue, write.id.sqlValue,
                    ]
                }
            }
        )
        // A write without an ID has locked its row, so its update has succeeded.
        return """
            INSERT INTO saga_events (saga, number, kind, step, operation, participant, detail, author, token, at_ms)
            SELECT \(sql: given.columns(through: "token")), (SELECT \(sql: dialect.clock)) FROM \(sql: given.source)
            WHERE \(sql: given["write"]) IS NULL OR \(sql: given["write"]) = (SELECT write_id FROM sagas WHERE sagas.id = \(sql: given["saga"]))
            ON CONFLICT DO NOTHING
            """
    }

    private func participant(of event: SagaEvent) -> String? {
        guard let step = event.step, let operation = event.operation else { return nil }
        return definition?.code(of: PlannedCall(step: step, operation: operation)).participant
    }
}
