// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// Releases marks that have outlived their saga: an older coordinator has completed it, or a participant has rejected the release.
extension SagaCoordinator {
    /// Sweeps each shard once after its acquisition; no index covers the query, so shards that arrive together share one scan.
    func sweepMarks(of dispatcher: SagaDispatcher) async {
        let plan: SagaPlan = dispatcher.definition.plan
        // A migration can remove the wait for which a mark was held.
        guard plan.hasWaits || plan.number > 1 else { return }
        var retry: Retry = Retry(runtime, delays: .seconds(1) ... .seconds(300))
        var backoff: Duration = .zero
        while await pause(for: configuration.lockTTL + backoff) {
            let shards: [HeldShard] = dispatcher.shards.filter { $0.isActive && !$0.isSwept.isSet }
            do {
                if !shards.isEmpty { try await sweep(shards, of: plan) }
            } catch {
                logger.warn("the saga log could not be scanned for unreleased marks", of: error)
            }
            let isDone: Bool = shards.allSatisfy(\.isSwept.isSet)
            if isDone { retry.reset() }
            backoff = isDone ? .zero : retry.nextDelay()
        }
    }

    private func sweep(_ shards: [HeldShard], of plan: SagaPlan) async throws {
        let sagas: [String: [SagaID]] = try await log.endedSagasWithMarks(of: plan, in: shards.map(\.driver.shard))
        var unsettled: Set<String?> = []
        await withTaskGroup(of: String?.self) { group in
            let work: [(HeldShard, SagaID)] = shards.flatMap { shard in
                sagas[shard.driver.shard, default: []].map { (shard, $0) }
            }
            for (index, (shard, id)) in work.enumerated() {
                if index >= configuration.concurrency, let name = await group.next() { unsettled.insert(name) }
                group.addTask { await self.releaseMarks(of: id, plan, in: shard) ? nil : shard.driver.shard }
            }
            for await name in group { unsettled.insert(name) }
        }
        for shard in shards where !unsettled.contains(shard.driver.shard) { shard.isSwept.set() }
    }

    /// - Returns: false if the saga needs a retry.
    private func releaseMarks(of id: SagaID, _ plan: SagaPlan, in shard: HeldShard) async -> Bool {
        do {
            guard shard.isActive else { return false }
            guard let record = try await log.record(of: id, plan) else { return true }
            let caller = StageCaller(redlock: redlock, configuration: configuration, shard: shard, abandoned: abandoned)
            return try await shard.driver.releaseMarks(of: record, calling: caller.results)
        } catch {
            logger.warn("the marks of an ended saga could not be released", of: error, ["saga": "\(id)"])
            return false
        }
    }
}
