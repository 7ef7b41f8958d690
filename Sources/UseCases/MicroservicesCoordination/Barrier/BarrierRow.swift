// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The row of one step of one saga at a participant, in one transaction.
///
/// Each transaction locks in one order: the shard, the row of the step, the data. So calls of one step wait for each other, and
/// never deadlock, however long their work takes.
struct BarrierRow {
    let call: SagaCall
    let transaction: any SQLTransaction

    static let migrations = [
        Migration { transaction in
            let (text, integer) = (transaction.dialect.textType, transaction.dialect.integerType)
            let statements: [SQL] = [
                """
                CREATE TABLE saga_barrier (
                    saga \(sql: text) NOT NULL,
                    step \(sql: text) NOT NULL,
                    phase text NOT NULL,
                    reply text NOT NULL,
                    busy_until_ms \(sql: integer),
                    PRIMARY KEY (saga, step)
                )
                """,
                "CREATE TABLE saga_barrier_epoch (refuse_before_ms \(sql: integer) NOT NULL)",
                "INSERT INTO saga_barrier_epoch VALUES (0)",
                // Each shard has a copy of the epoch, so that a call locks one row for both.
                """
                CREATE TABLE saga_barrier_shards (
                    shard \(sql: text) NOT NULL PRIMARY KEY,
                    token \(sql: integer) NOT NULL,
                    refuse_before_ms \(sql: integer) NOT NULL
                )
                """,
                """
                CREATE TABLE saga_marks (
                    resource \(sql: text) NOT NULL,
                    saga \(sql: text) NOT NULL,
                    step \(sql: text) NOT NULL,
                    until_ms \(sql: integer) NOT NULL,
                    PRIMARY KEY (resource, saga, step)
                )
                """,
                "CREATE INDEX saga_marks_by_saga ON saga_marks (saga)",
            ]
            for statement in statements { try transaction.run(statement) }
        }
    ]

    var key: SQL { "saga = \(call.saga) AND step = \(call.step)" }

    /// Admits the coordinator, and locks the row of the step.
    ///
    /// - Parameter first: what an action writes if it is the first call of the step.
    /// - Returns: nil for such an action; else what is known of the step.
    /// - Throws: ``SagaError`` with `staleCoordinator` or `tooOld`.
    func enter(writing first: BarrierState) throws -> BarrierState? {
        let early = BarrierState.leftBeforeAction(by: call.operation)
        // Nearly all actions need this one statement.
        if try insertIfAdmitted(early ?? first) { return early }
        try admit()
        return try insertIfAdmitted(early ?? first) ? early : lock()
    }

    /// Calls of one coordinator share the row of their shard; its successor, and a purge, wait for all of them.
    private func insertIfAdmitted(_ state: BarrierState) throws -> Bool {
        try transaction.run(
            """
            INSERT INTO saga_barrier (saga, step, phase, reply)
            SELECT \(call.saga), \(call.step), \(state.phase.rawValue), \(state.reply) FROM saga_barrier_shards
            WHERE shard = \(call.shard) AND token = \(call.fencingToken) AND refuse_before_ms <= \(call.saga.time)
            \(sql: transaction.dialect.forShare) ON CONFLICT DO NOTHING
            """
        ) == 1
    }

    private func admit() throws {
        let (token, share) = (call.fencingToken, transaction.dialect.forShare)
        let query: SQL = "SELECT token, refuse_before_ms FROM saga_barrier_shards WHERE shard = \(call.shard)"
        // Without a lock: two calls that share the row, and then both raise its token, would wait for each other.
        let known: FencingToken? = try transaction.row(query)?.get("token")
        if known.map({ $0 < token }) ?? true {
            try transaction.run(
                """
                INSERT INTO saga_barrier_shards AS kept (shard, token, refuse_before_ms)
                SELECT \(call.shard), \(token), refuse_before_ms FROM saga_barrier_epoch WHERE true
                ON CONFLICT (shard) DO UPDATE SET token = excluded.token
                WHERE kept.token < excluded.token
                """
            )
        }
        let shard = try transaction.requireRow(query + " " + share, of: "saga_barrier_epoch")
        let highest: FencingToken = try shard.get("token")
        guard highest == token else { throw SagaError.staleCoordinator(of: call.shard, token, highest: highest) }
        guard try shard.get("refuse_before_ms") <= call.saga.time else { throw SagaError.tooOld(call.saga) }
    }

    /// Locks a row that a call has made before.
    func lock() throws -> BarrierState {
        let query: SQL = "SELECT phase, reply FROM saga_barrier WHERE \(sql: key) \(sql: transaction.dialect.forUpdate)"
        guard let row = try transaction.row(query) else { throw SagaError.tooOld(call.saga) }
        return try BarrierState(phase: row.getCase("phase"), reply: row.get("reply"))
    }

    func write(_ state: BarrierState) throws {
        try transaction.run(
            "UPDATE saga_barrier SET phase = \(state.phase.rawValue), reply = \(state.reply) WHERE \(sql: key)"
        )
        if state.phase == .undone { try transaction.run("DELETE FROM saga_marks WHERE \(sql: key)") }
    }

    /// Keeps other calls of the step away for a time, in which external code runs.
    ///
    /// - Returns: the end of that time.
    /// - Throws: ``SagaFailure/retry(after:reason:)`` if another call has done so.
    func occupy(with intent: BarrierState, for time: Duration) throws -> UnixTime {
        let now = try transaction.time()
        let count = try transaction.run(
            """
            UPDATE saga_barrier SET phase = \(intent.phase.rawValue), reply = \(intent.reply), busy_until_ms = \(now + time)
            WHERE \(sql: key) AND coalesce(busy_until_ms, 0) <= \(now)
            """
        )
        if count == 0 {
            throw SagaFailure.retry(after: time / 20, reason: "another call of \(call.step) may still be running")
        }
        return now + time
    }

    /// Lets other calls pass, unless a later call has occupied the step since.
    func vacate(occupiedUntil end: UnixTime) throws {
        try transaction.run("UPDATE saga_barrier SET busy_until_ms = NULL WHERE \(sql: key) AND busy_until_ms = \(end)")
    }
}
