// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// A request to start a saga.
struct SagaStart: Sendable {
    let id: SagaID
    private let key: String?
    private let plan: SagaPlan
    private let planText: String?
    private let input: String
    private let deadline: Duration
    private let trace: String?
    /// The initial progress as JSON; nil to begin with the first stage.
    var progress: String?
    /// The time before which the saga needs no coordinator, and its deadline does not begin.
    var wakeTime: UnixTime?
    /// Compares a stored input by value, because equal values, such as sets, can have different JSON.
    private let isSameInput: @Sendable (String) -> Bool

    /// The maximum time by which an ID's timestamp may be ahead of the log's clock.
    ///
    /// An ID from the far future would never be purged. That of a job has its date, which is declared.
    private static let clockTolerance = Duration.seconds(300)

    init<Input>(
        _ definition: SagaDefinition<Input>,
        _ id: SagaID,
        key: String? = nil,
        _ value: Input,
        deadline: Duration
    ) throws {
        guard (.milliseconds(1) ... .seconds(366 * 86_400)).contains(deadline) else {
            throw SagaError(.invalidArgument, "the deadline of a saga must be between 1 ms and a year from now")
        }
        self.id = id
        self.deadline = deadline
        plan = definition.erased.plan
        planText = definition.erased.planText
        self.key = try key.map { try definition.erased.plan.storedKey($0) }
        input = try SagaJSON.text(of: value, "the input")
        trace = try SagaTracing.beginTrace(of: id, plan.version)
        isSameInput = { [input] in $0 == input || (try? StoredJSON.value(Input.self, of: $0)) == value }
    }

    /// Inserts the sagas that are new.
    ///
    /// - Returns: For each request, the ID of the existing saga, or nil if the saga is new.
    static func insert(
        _ starts: [SagaStart],
        intoLog identity: String,
        _ transaction: any SQLTransaction
    ) throws -> [Result<SagaID?, SagaError>] {
        let log = try transaction.row(
            "SELECT \(sql: transaction.dialect.clock) AS now FROM saga_log WHERE identity = \(identity)"
        )
        guard let log else {
            throw SagaError(.invalidArgument, "the transaction belongs to another database than this log")
        }
        let now: UnixTime = try log.get("now")
        let conflicts = try transaction.register(starts.map(\.plan))
        let errors = starts.map { conflicts[$0.plan] ?? $0.clockSkewError(at: now) }

        var seen: Set<SagaID> = []
        let admitted = zip(starts, errors).filter { $1 == nil && seen.insert($0.id).inserted }.map(\.0)
        try freeKeysOfCancelledJobs(for: admitted, transaction)
        var inserted = try insertRows(admitted, at: now, transaction)
        if !inserted.isEmpty { try transaction.announceChange(of: SagaLogSchema.workTopic) }

        return try zip(starts, errors).map { start, error in
            if error == nil, inserted.remove(start.id) != nil { return .success(nil) }
            return try start.resultOfRepeat(transaction) ?? .failure(error ?? .tooOld(start.id))
        }
    }

    private static func freeKeysOfCancelledJobs(for starts: [SagaStart], _ transaction: any SQLTransaction) throws {
        let keys: [String] = starts.filter { $0.plan.isJob == true }.compactMap(\.key)
        guard !keys.isEmpty else { return }
        let aborted: [SQLRow] = try transaction.rows(
            """
            SELECT id, progress FROM sagas
            WHERE \(sql: transaction.dialect.isOne("business_key", of: keys)) AND state IN ('compensating', 'compensated')
            """
        )
        for row in aborted where try StoredJSON.value(Saga.Progress.self, of: row.get("progress")).isCancelledJob {
            try transaction.run("UPDATE sagas SET business_key = NULL WHERE id = \(row.get("id", as: String.self))")
        }
    }

    private func clockSkewError(at now: UnixTime) -> SagaError? {
        guard id.time > now + Self.clockTolerance, id.time != wakeTime else { return nil }
        return SagaError(
            .clocksApart,
            "the ID \(id) is dated \(id.time), and the clock of the log shows \(now): synchronise the clocks"
        )
    }

    private static func insertRows(
        _ starts: [SagaStart],
        at now: UnixTime,
        _ transaction: any SQLTransaction
    ) throws -> Set<SagaID> {
        let rows: [SQLRow] = try transaction.rows(
            insertion(of: starts, at: "\(now)", transaction.dialect) { _ in "true" }
        )
        // The epoch is read after the insert: if a purge has deleted an old ID, it has already raised the epoch.
        let epoch: UnixTime = try transaction.requireRow("SELECT refuse_before_ms FROM saga_log", of: "saga_log").get(
            "refuse_before_ms"
        )
        let inserted: [SagaID] = try rows.map { try $0.get("id") }
        for id in inserted where id.time < epoch { try transaction.run("DELETE FROM sagas WHERE id = \(id)") }
        return Set(inserted.filter { $0.time >= epoch })
    }

    /// Returns the result of a repeated start, or nil if the log has no saga with this ID or key.
    private func resultOfRepeat(_ transaction: any SQLTransaction) throws -> Result<SagaID?, SagaError>? {
        let isSame: SQL = key.map { "business_key = \($0)" } ?? "id = \(id)"
        guard let first = try transaction.row("SELECT id, version, input FROM sagas WHERE \(sql: isSame)") else {
            return nil
        }
        let firstID: SagaID = try first.get("id")
        let version: String = try first.get("version")
        if version.hasPrefix("\(plan.name)@"), isSameInput(try first.get("input")) { return .success(firstID) }
        return .failure(
            SagaError(
                .repeatedWithOtherInput,
                "\(firstID) is a saga of \(version) with another input: each saga needs \(key == nil ? "an ID" : "a key") of its own"
            )
        )
    }

    /// Inserts the new sagas of registered versions in one round trip, and returns whether each one was inserted.
    static func insertIfNew(_ starts: [SagaStart], intoLog identity: String, _ database: any SQLDatabase) async throws
        -> [Bool]
    {
        var seen: Set<SagaID> = []
        // The epoch and the ID are read in one snapshot, so an ID that a purge has deleted is refused by the epoch.
        let insertion: SQL = insertion(
            of: starts.filter { seen.insert($0.id).inserted },
            at: database.dialect.clock,
            database.dialect
        ) { given in
            """
            \(sql: given["created"]) >= (SELECT refuse_before_ms FROM saga_log WHERE identity = \(identity))
            AND (\(sql: given["created"]) <= clock.now + \(clockTolerance.milliseconds) OR \(sql: given["created"]) = \(sql: given["wake"]))
            AND \(sql: given["plan"]) = (SELECT plan FROM saga_definitions AS known WHERE known.version = \(sql: given["version"]))
            AND (SELECT 1 FROM sagas AS known WHERE known.id = \(sql: given["id"])) IS NULL
            """
        }
        let rows: [[SQLRow]] = try await database.pipeline(
            [insertion, database.dialect.announcement(of: SagaLogSchema.workTopic)].compactMap { $0 }
        )
        var inserted: Set<SagaID> = Set(try rows[0].map { try $0.get("id") })
        return starts.map { inserted.remove($0.id) != nil }
    }

    private static func insertion(
        of starts: [SagaStart],
        at now: SQL,
        _ dialect: SQLDialect,
        where condition: (JSONTable) -> SQL
    ) -> SQL {
        let given: JSONTable = dialect.inputTable(
            [
                "id": "text", "version": "text", "shard": "text", "input": "text", "business_key": "text",
                "trace": "text", "progress": "text", "timeout": "bigint", "wake": "bigint",
                "created": "bigint", "plan": "text",
            ],
            // A fixed order prevents a deadlock between processes that insert the same IDs or keys.
            starts.sorted { ($0.key ?? "", $0.id) < ($1.key ?? "", $1.id) }.map { start in
                [
                    start.id.sqlValue, .text(start.plan.version.description), .text(start.plan.shard(of: start.id)),
                    .text(start.input), start.key.sqlValue, start.trace.sqlValue, start.progress.sqlValue,
                    .integer(start.deadline.milliseconds), start.wakeTime.sqlValue,
                    start.id.time.sqlValue, start.planText.sqlValue,
                ]
            }
        )
        let due: SQL = "CASE WHEN \(sql: given["wake"]) > clock.now THEN \(sql: given["wake"]) ELSE clock.now END"
        return """
            INSERT INTO sagas (id, version, shard, input, business_key, trace, progress, deadline_ms, state, started_ms, due_ms)
            SELECT \(sql: given.columns(through: "progress")), \(sql: due) + \(sql: given["timeout"]), \(SagaState.running.rawValue),
                clock.now, \(sql: due)
            FROM \(sql: given.source), (SELECT \(sql: now) AS now) AS clock WHERE \(sql: condition(given))
            ON CONFLICT DO NOTHING RETURNING id
            """
    }
}
