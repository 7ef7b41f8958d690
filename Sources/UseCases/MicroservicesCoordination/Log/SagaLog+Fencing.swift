// SPDX-License-Identifier: Apache-2.0

import FencedStorage
package import Redlock

/// How the log refuses a stale coordinator.
extension SagaLog {
    /// The name of the lock of a shard, which participants keep its token under as well.
    package func lockName(of shard: String) -> String { "saga/\(identity)/\(shard)" }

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
}

extension SagaWrite {
    /// Shares the rows of the shards, so that the admission of a successor waits for this transaction.
    static func refusalsOfStaleTokens(
        _ writes: [SagaWrite],
        in transaction: any SQLTransaction
    ) throws -> [SagaError?] {
        let dialect = transaction.dialect
        let shards = Set(writes.filter { $0.token != nil }.map(\.shard))
        let rows = try transaction.rows(
            "SELECT shard, token FROM saga_shards WHERE \(sql: dialect.isOne("shard", of: shards)) \(sql: dialect.forShare)"
        )
        let tokens = [String: FencingToken](
            uniqueKeysWithValues: try rows.map { try ($0.get("shard"), $0.get("token")) }
        )
        return writes.map { write in
            let highest = tokens[write.shard] ?? FencingToken(rawValue: 0)
            guard let token = write.token, token != highest else { return nil }
            return .staleCoordinator(of: write.shard, token, highest: highest)
        }
    }
}
