// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension SagaLog {
    /// Returns whether the shard that a participant has recorded belongs to this log.
    package func owns(shard: String) -> Bool { shard.split(separator: "/").contains(identity[...]) }

    /// Returns the oldest saga that has not ended, if its ID is older than the given age.
    package func oldestOpenSaga(olderThan age: Duration) async throws -> SagaID? {
        try await database.readSagas { transaction in
            let limit: SagaID = SagaID.first(at: try transaction.time() - age)
            return try transaction.row("SELECT min(id) AS id FROM sagas WHERE closed_ms IS NULL AND id < \(limit)")?
                .get("id", as: String?.self).flatMap(SagaID.init)
        }
    }
}
