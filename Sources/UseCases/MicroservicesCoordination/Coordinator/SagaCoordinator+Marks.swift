// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// Releases marks that have outlived their saga: an older coordinator has completed it, or a participant has rejected the release.
extension SagaCoordinator {
    /// Sweeps each shard once after its acquisition; no index covers the query, so shards that arrive together share one scan.
    func sweepMarks(of dispatcher: SagaDispatcher) async {
        var retry: Retry = Retry(runtime, delays: .seconds(1) ... .seconds(300))
        var backoff: Duration = .zero
        while await pause(for: configuration.lockTTL + backoff) {
            let shards: [HeldShard] = dispatcher.shards.filter { $0.isActive && !$0.isSwept.isSet }
            do {
                if !shards.isEmpty { try await sweep(shards, of: dispatcher.definition.plan) }
            } catch {
                logger.warn("the marks of completed sagas could not be released", of: error)
            }
            let isDone: Bool = shards.allSatisfy(\.isSwept.isSet)
            if isDone { retry.reset() }
            backoff = isDone ? .zero : retry.nextDelay()
        }
    }

    private func sweep(_ shards: [HeldShard], of plan: SagaPlan) async throws {
        let sagas: [String: [SagaID]] = try await log.completedSagasWithMarks(in: shards.map(\.driver.shard))
        for shard in shards {
            let caller = StageCaller(redlock: redlock, configuration: configuration, shard: shard, abandoned: abandoned)
            var isSettled: Bool = true
            for id in sagas[shard.driver.shard] ?? [] where shard.isActive {
                do {
                    guard let record = try await log.record(of: id, plan) else { continue }
                    isSettled = try await shard.driver.releaseMarks(of: record, calling: caller.results) && isSettled
                } catch let error as SagaError where error.code == .undecodable {
                    logger.warn("the row of a saga is damaged: restore it", of: error)
                }
            }
            if isSettled { shard.isSwept.set() }
        }
    }
}
