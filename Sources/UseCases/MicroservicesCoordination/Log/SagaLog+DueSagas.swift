// SPDX-License-Identifier: Apache-2.0

import FencedStorage
package import Redlock

extension SagaLog {
    package struct DueSagas: Sendable {
        package var records: [SagaRecord] = []
        /// The IDs of rows that cannot be read, with the reason.
        var damaged: [(id: String, reason: String)] = []
        /// The clock of the log.
        package let now: UnixTime
        /// When the next saga is due, if that is soon.
        var next: UnixTime?
    }

    /// The sagas that have something to do, those first that have waited longest.
    ///
    /// - Parameter busy: the IDs of the sagas that are being driven.
    package func dueSagas(
        of plan: SagaPlan,
        in shards: [String],
        except busy: [String],
        limit: Int
    ) async throws -> DueSagas {
        let dialect: SQLDialect = database.dialect
        let now: SQL = "(SELECT \(sql: dialect.clock))"
        let isOurs: SQL = try """
        version = \(plan.version.description) AND ended_ms IS NULL
        AND \(sql: dialect.isOne("shard", of: shards)) AND NOT \(sql: dialect.isOne("id", of: busy))
        """
        // In this order, a saga that becomes due between the statements is not missed.
        let queries: [SQL] = [
            """
            SELECT due_ms FROM sagas WHERE due_ms > \(sql: now) AND due_ms < \(sql: now) + \(SagaLogSchema.pollInterval.milliseconds)
            AND \(sql: isOurs) ORDER BY due_ms LIMIT 1
            """,
            "SELECT * FROM sagas WHERE due_ms <= \(sql: now) AND \(sql: isOurs) ORDER BY due_ms LIMIT \(limit)",
            "SELECT \(sql: now) AS now",
        ]
        let rows: [[SQLRow]] = try await SagaError.translating { try await database.pipeline(queries, .reading) }
        var due: DueSagas = try DueSagas(now: rows[2][0].get("now"), next: rows[0].first?.get("due_ms"))
        for row in rows[1] {
            do { due.records.append(try SagaRecord(row, plan: plan)) } catch {
                due.damaged.append((try row.get("id"), "\(error)"))
            }
        }
        return due
    }

    /// The ended sagas of each shard whose marks may still be held.
    func endedSagasWithMarks(of plan: SagaPlan, in shards: [String]) async throws -> [String: [SagaID]] {
        @Sendable func has(_ request: MarkStep.Request) -> SQL { "progress LIKE \("%\"" + request.rawValue + "%")" }
        let mayHaveWaited: SQL = plan.hasWaits ? "true" : "progress LIKE '%\"migratedInput\"%'"
        return try await database.readSagas { transaction in
            try transaction.rows(
                """
                SELECT id, shard FROM sagas
                WHERE (state = 'completed' AND \(sql: has(.hold)) AND \(sql: mayHaveWaited)
                        OR state = 'compensated' AND \(sql: has(.release)))
                    AND \(sql: transaction.dialect.isOne("shard", of: shards))
                """
            ).reduce(into: [:]) { sagas, row in try sagas[row.get("shard"), default: []].append(row.get("id")) }
        }
    }

    /// Keeps a damaged row out of the way of the other sagas for a while.
    func postpone(_ id: String, until time: UnixTime) async throws {
        try await database.writeSagas {
            try $0.run("UPDATE sagas SET due_ms = \(time) WHERE id = \(id) AND due_ms IS NOT NULL")
        }
    }

    /// Reloads a saga; nil if it has moved to another version.
    func record(of id: SagaID, _ plan: SagaPlan) async throws -> SagaRecord? {
        try await database.readSagas { transaction in
            try transaction.row("SELECT * FROM sagas WHERE id = \(id) AND version = \(plan.version.description)").map {
                try SagaRecord($0, plan: plan)
            }
        }
    }
}
