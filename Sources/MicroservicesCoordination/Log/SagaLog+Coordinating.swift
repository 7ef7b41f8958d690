// SPDX-License-Identifier: Apache-2.0

import FencedStorage
package import Redlock

/// What coordinators ask of the log.
extension SagaLog {
    /// The name of the lock of a shard, which participants keep its token under as well.
    package func lockName(of shard: String) -> String { "saga/\(identity)/\(shard)" }

    /// - Throws: ``SagaError`` with `unknownVersion` if the log knows one of the versions with other steps.
    func register(_ plans: [SagaPlan]) async throws {
        try await database.writeSagas { transaction in
            if let conflict = try transaction.register(plans).values.first { throw conflict }
        }
    }

    /// Shuts the former holders of a shard out of the log.
    ///
    /// A coordinator does that before it reads a saga of the shard.
    ///
    /// - Throws: ``SagaError``, with `staleCoordinator`.
    package func admit(_ coordinator: String, to shard: String, _ token: FencingToken) async throws {
        try await database.writeSagas { transaction in
            let count = try transaction.run(
                """
                INSERT INTO saga_shards AS kept (shard, token, coordinator) VALUES (\(shard), \(token), \(coordinator))
                ON CONFLICT (shard) DO UPDATE SET token = excluded.token, coordinator = excluded.coordinator
                WHERE kept.token <= excluded.token
                """
            )
            guard count == 0 else { return }
            let kept = try transaction.requireRow(
                "SELECT token FROM saga_shards WHERE shard = \(shard)",
                of: "saga_shards"
            )
            throw SagaError.staleCoordinator(of: shard, token, highest: try kept.get("token"))
        }
    }

    // MARK: Work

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
    package func dueSagas(of plan: SagaPlan, in shards: [String], except busy: [String], limit: Int) async throws
        -> DueSagas
    {
        try await database.readSagas { transaction in
            let dialect = transaction.dialect
            var due = DueSagas(now: try transaction.time())
            let isOurs: SQL = try """
            version = \(plan.version.description) AND ended_ms IS NULL
            AND \(sql: dialect.isOne("shard", of: shards)) AND NOT \(sql: dialect.isOne("id", of: busy))
            """
            let rows = try transaction.rows(
                "SELECT * FROM sagas WHERE due_ms <= \(due.now) AND \(sql: isOurs) ORDER BY due_ms LIMIT \(limit)"
            )
            for row in rows {
                do { due.records.append(try SagaRecord(row, plan: plan)) } catch {
                    due.damaged.append((try row.get("id"), "\(error)"))
                }
            }
            due.next = try transaction.row(
                """
                SELECT due_ms FROM sagas WHERE due_ms > \(due.now) AND due_ms < \(due.now + WakeUpLoop.longestPause)
                    AND \(sql: isOurs) ORDER BY due_ms LIMIT 1
                """
            )?.get("due_ms")
            return due
        }
    }

    /// Keeps a damaged row out of the way of the other sagas for a while.
    func postpone(_ id: String, until time: UnixTime) async throws {
        try await database.writeSagas {
            try $0.run("UPDATE sagas SET due_ms = \(time) WHERE id = \(id) AND due_ms IS NOT NULL")
        }
    }

    // MARK: Presence

    /// Tells that a coordinator runs.
    ///
    /// - Parameter life: for how long that counts.
    /// - Returns: for each plan, how its shards are divided.
    func reportPresence(
        of coordinator: String,
        name: String,
        isDraining: Bool,
        with plans: [SagaPlan],
        for life: Duration
    ) async throws -> [[ShardShare]] {
        try await database.writeSagas { transaction in
            let now = try transaction.time()
            return try plans.map { plan in
                try transaction.run(
                    """
                    INSERT INTO saga_coordinators (version, coordinator, name, is_draining, until_ms)
                    VALUES (\(plan.version.description), \(coordinator), \(name), \(isDraining), \(now + life))
                    ON CONFLICT (version, coordinator) DO UPDATE SET is_draining = excluded.is_draining, until_ms = excluded.until_ms
                    """
                )
                return try Self.shares(of: plan, at: now, in: transaction)
            }
        }
    }

    /// Forgets the coordinators that have died, and the coordinator that leaves.
    func removeAbsentCoordinators(and leaving: String? = nil) async throws {
        try await database.writeSagas { transaction in
            try transaction.run(
                "DELETE FROM saga_coordinators WHERE coordinator = \(leaving) OR until_ms < \(sql: transaction.dialect.clock)"
            )
        }
    }

    static func shares(of plan: SagaPlan, at now: UnixTime, in transaction: any SQLTransaction) throws -> [ShardShare] {
        let holders = try transaction.rows(
            "SELECT shard, coordinator FROM saga_shards WHERE \(sql: transaction.dialect.isOne("shard", of: plan.shards)) ORDER BY shard"
        )
        return try transaction.rows(
            "SELECT * FROM saga_coordinators WHERE version = \(plan.version.description) AND until_ms > \(now) ORDER BY coordinator"
        ).map { row in
            let coordinator: String = try row.get("coordinator")
            let shards: [String] = try holders.filter { try $0.get("coordinator") == coordinator }.map {
                try $0.get("shard")
            }
            return try ShardShare(
                coordinator: coordinator,
                name: row.get("name"),
                isDraining: row.get("is_draining"),
                shards: shards
            )
        }
    }

    /// Whether a running coordinator has the version of a row.
    static func hasCoordinator(at now: UnixTime) -> SQL {
        "(version IN (SELECT version FROM saga_coordinators WHERE until_ms > \(now)))"
    }

    // MARK: Versions

    /// The open sagas of one version.
    struct Backlog: Sendable {
        let version: SagaVersion
        let openCount: Int
        let stuckCount: Int
        let overdueCount: Int
        let oldestAge: Duration
        let hasCoordinator: Bool
    }

    func backlogs() async throws -> [Backlog] {
        try await database.readSagas { transaction in
            let now = try transaction.time()
            return try transaction.rows(
                """
                SELECT plan, \(sql: Self.hasCoordinator(at: now)) AS has_coordinator, backlog.*
                FROM saga_definitions LEFT JOIN (
                    SELECT version, count(*) AS count, count(*) FILTER (WHERE state = 'stuck') AS stuck,
                        count(*) FILTER (WHERE deadline_ms < \(now)) AS overdue, \(now) - min(started_ms) AS age
                    FROM sagas WHERE ended_ms IS NULL GROUP BY version
                ) AS backlog USING (version) ORDER BY saga_definitions.version
                """
            ).map { row in
                func number(_ column: String) throws -> Int { try row.get(column, as: Int?.self) ?? 0 }
                return try Backlog(
                    version: SagaPlan(row).version,
                    openCount: number("count"),
                    stuckCount: number("stuck"),
                    overdueCount: number("overdue"),
                    oldestAge: .milliseconds(number("age")),
                    hasCoordinator: row.get("has_coordinator")
                )
            }
        }
    }

    /// Moves some sagas to a newer version; a stuck saga follows when it is retried.
    ///
    /// That needs no lock: a coordinator that still drives one of them finds its row changed.
    ///
    /// - Returns: the sagas that were moved, or are stuck as they cannot be.
    func migrate(
        _ limit: Int,
        of version: SagaVersion,
        to newer: SagaPlan,
        by author: String,
        _ convert: @escaping @Sendable (String) throws -> String
    ) async throws -> [Saga] {
        try await database.writeSagas { transaction in
            let plan = try Self.plan(of: version.description, in: transaction)
            let now = try transaction.time()
            let records = try transaction.rows(
                """
                SELECT * FROM sagas WHERE version = \(version.description) AND ended_ms IS NULL AND due_ms IS NOT NULL
                    AND NOT \(sql: Self.hasCoordinator(at: now))
                LIMIT \(limit) \(sql: transaction.dialect.forUpdateSkippingLocked)
                """
            ).compactMap { row -> SagaRecord? in
                // A damaged row stays behind, and is still counted as orphaned.
                guard var record = try? SagaRecord(row, plan: plan) else { return nil }
                record.saga.migrate(to: newer) { [input = record.input] in try convert(input) }
                return record
            }
            if !records.isEmpty { try Self.writeLocked(records, by: author, in: transaction) }
            return records.map(\.saga)
        }
    }
}
