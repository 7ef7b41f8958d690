// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension SagaLog {
    /// Records a heartbeat of a coordinator.
    ///
    /// - Parameter ttl: The time for which the coordinator counts as running.
    /// - Returns: For each plan, the distribution of its shards among the running coordinators.
    func reportPresence(
        of coordinator: String,
        name: String,
        takesShards: Bool,
        with plans: [SagaPlan],
        for ttl: Duration
    ) async throws -> [[ShardShare]] {
        try await database.writeSagas { transaction in
            let now = try transaction.time()
            return try plans.map { plan in
                try transaction.run(
                    """
                    INSERT INTO saga_coordinators (version, coordinator, name, is_available, until_ms)
                    VALUES (\(plan.version.description), \(coordinator), \(name), \(takesShards), \(now + ttl))
                    ON CONFLICT (version, coordinator) DO UPDATE SET is_available = excluded.is_available, until_ms = excluded.until_ms
                    """
                )
                return try Self.shares(of: plan, at: now, in: transaction)
            }
        }
    }

    /// Deletes the coordinators whose heartbeat has expired, and the one given as `leaving`.
    ///
    /// - Parameter interrupted: The jobs whose attempts the leaving one has cancelled, so that they do not count as lost.
    func removeAbsentCoordinators(and leaving: String? = nil, interrupted: [SagaID] = []) async throws {
        try await database.writeSagas { transaction in
            if !interrupted.isEmpty {
                let isInterrupted: SQL = try transaction.dialect.isOne("id", of: interrupted.map(\.description))
                try transaction.run(
                    "UPDATE sagas SET caller = NULL, call_end_ms = NULL WHERE \(sql: isInterrupted) AND caller = \(leaving)"
                )
            }
            try transaction.run(
                "DELETE FROM saga_coordinators WHERE coordinator = \(leaving) OR until_ms < \(sql: transaction.dialect.clock)"
            )
            // The other coordinators can now take over the calls that the leaving one had in flight.
            if leaving != nil { try transaction.announceChange(of: SagaLogSchema.workTopic) }
        }
    }

    static func shares(of plan: SagaPlan, at now: UnixTime, in transaction: any SQLTransaction) throws -> [ShardShare] {
        let holders = try transaction.rows(
            "SELECT shard, holder FROM saga_shards WHERE \(sql: transaction.dialect.isOne("shard", of: plan.shards)) ORDER BY shard"
        )
        return try transaction.rows(
            "SELECT * FROM saga_coordinators WHERE version = \(plan.version.description) AND until_ms > \(now) ORDER BY coordinator"
        ).map { row in
            let coordinator: String = try row.get("coordinator")
            let shards: [String] = try holders.filter { try $0.get("holder") == coordinator }.map {
                try $0.get("shard")
            }
            return try ShardShare(
                coordinator: coordinator,
                name: row.get("name"),
                takesShards: row.get("is_available"),
                shards: shards
            )
        }
    }

    /// Returns the SQL condition that a running coordinator has the version of the current row.
    static func hasCoordinator(at now: UnixTime) -> SQL {
        "(version IN (SELECT version FROM saga_coordinators WHERE until_ms > \(now)))"
    }
}
