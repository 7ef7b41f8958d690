// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// What keeps a ledger from growing for ever.
extension TaskScheduler {
    private static let purgeInterval = Duration.seconds(600)

    /// Deletes what is old from the account: a little every few minutes, so that nothing waits for it.
    func purgeAccount() async throws {
        await PeriodicCleanup(of: "old run history", every: Self.purgeInterval, runtime, logger).run(purgeAccountInTurn)
        throw CancellationError()
    }

    /// Deletes what is old from the account, if it is this worker's turn.
    func purgeAccountInTurn() async throws {
        let workers: [String] = view.standing.workers
        guard let now = view.time(at: runtime.now()), view.obstacles.isSubset(of: [.locks]), !workers.isEmpty,
            workers[Int(now.milliseconds / Self.purgeInterval.milliseconds) % workers.count] == worker
        else { return }
        let count: Int = try await ledger.purge(name, olderThan: configuration.accountLife)
        logger.debug("old run history was purged", metadata: ["count": "\(count)"])
    }
}
