// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// How the log refuses a stale coordinator.
extension SagaLog {
    /// The name of the lock of a shard, which participants keep its token under as well.
    package func lockName(of shard: String) -> String { "saga/\(identity)/\(shard)" }

    /// Keeps the former holders of a shard from starting calls.
    ///
    /// A coordinator does that before it reads a saga of the shard.
    ///
    /// - Throws: ``SagaError``, with `staleCoordinator`.
    package func admit(_ coordinator: String, to shard: String, _ token: FencingToken) async throws {
        try await database.writeSagas { transaction in
            let count = try transaction.run(
                """
                INSERT INTO saga_shards AS kept (shard, token, holder) VALUES (\(shard), \(token), \(coordinator))
                ON CONFLICT (shard) DO UPDATE SET token = excluded.token, holder = excluded.holder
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
}

extension SagaWrite {
    /// The query for the current tokens of the shards.
    static func tokens(of writes: [SagaWrite], _ dialect: SQLDialect) throws -> SQL {
        let shards: Set<String> = Set(writes.filter { $0.requiredToken != nil }.map(\.shard))
        return try "SELECT shard, token FROM saga_shards WHERE \(sql: dialect.isOne("shard", of: shards))"
    }

    /// The condition that a write has the token of its shard, or needs none.
    static func isAdmitted(_ given: JSONTable, by tokens: SQL) -> SQL {
        // Uncorrelated, so that PostgreSQL evaluates it once and not for each pair of joined rows.
        let isCurrent: SQL = "(\(sql: given["shard"]), \(sql: given["token"])) IN (\(sql: tokens))"
        return "(\(sql: given["token"]) IS NULL OR \(sql: isCurrent))"
    }
}
