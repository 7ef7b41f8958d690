// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// Reads the sagas of one version that are due in the held shards, and has them driven.
///
/// Only sagas with calls under way are in memory. So a takeover takes the same time and memory however many are open.
final class SagaDispatcher: Sendable {
    private struct State {
        var shards: [String: HeldShard] = [:]
        /// The sagas that are being driven, including those of shards that were left.
        var busy: Set<SagaID> = []
        /// Whether the last look may have left sagas behind for lack of room.
        var isBehind = false
    }

    let definition: AnySagaDefinition
    private let log: SagaLog
    private let capacity: Int
    private let coordinator: String
    private let logger: Logger
    private let outage: OutageLog
    private let loop = ChangeWatcher()
    private let state = Mutex(State())

    init(
        _ definition: AnySagaDefinition,
        _ log: SagaLog,
        capacity: Int,
        coordinator: String,
        logger: Logger,
        outage: OutageLog
    ) {
        (self.coordinator, self.outage) = (coordinator, outage)
        (self.definition, self.log, self.capacity, self.logger) = (definition, log, capacity, logger)
    }

    /// In the order of their names.
    var shards: [HeldShard] { state.withLock { $0.shards }.sorted { $0.key < $1.key }.map(\.value) }

    func add(_ shard: HeldShard) {
        state.withLock { $0.shards[shard.driver.shard] = shard }
        loop.wake()
    }

    func remove(_ shard: HeldShard) { state.withLock { $0.shards[shard.driver.shard] = nil } }

    var isIdle: Bool { state.withLock { $0.shards.isEmpty && $0.busy.isEmpty } }

    private func putDown(_ saga: SagaID, hasMoreToDo: Bool) {
        let isBehind = state.withLock { state in
            state.busy.remove(saga)
            return state.isBehind
        }
        if isBehind || hasMoreToDo { loop.wake() }
    }

    /// Dispatches until the task is cancelled.
    ///
    /// - Parameter drive: receives a saga, the time of its reading, and its shard; returns whether the saga may have more to do.
    func run(_ drive: @escaping @Sendable (SagaRecord, UnixTime, HeldShard) async -> Bool) async {
        await withDiscardingTaskGroup { group in
            await loop.run(on: log.database.changes(of: SagaLogSchema.workTopic), log.runtime) {
                let delay: Duration? = try await dispatch { record, time, shard in
                    group.addTask { self.putDown(record.saga.id, hasMoreToDo: await drive(record, time, shard)) }
                }
                return min(delay ?? SagaLogSchema.pollInterval, SagaLogSchema.pollInterval)
            } onFailure: { error, _ in
                outage.failed(error)
            }
        }
    }

    /// - Returns: the time until the next saga is due, if that is known.
    private func dispatch(_ start: (SagaRecord, UnixTime, HeldShard) -> Void) async throws -> Duration? {
        // Taken before the read: a saga goes only to a holder that was admitted before it was read.
        let (held, busy) = state.withLock { state in
            if state.busy.count >= capacity { state.isBehind = true }
            return (state.shards, state.busy.map(\.description))
        }
        let (shards, room) = (held.filter(\.value.isActive), capacity - busy.count)
        guard !shards.isEmpty, room > 0 else { return nil }
        let due = try await log.dueSagas(
            of: definition.plan,
            in: Array(shards.keys),
            except: busy,
            limit: room,
            for: coordinator
        )
        let isBehind = due.records.count + due.damaged.count == room
        state.withLock { state in
            state.isBehind = isBehind
            state.busy.formUnion(due.records.map(\.saga.id))
        }
        for record in due.records {
            guard let shard = shards[record.saga.plan.shard(of: record.saga.id)] else {
                putDown(record.saga.id, hasMoreToDo: false)
                continue
            }
            start(record, due.now, shard)
        }
        for row in due.damaged {
            logger.error(
                "the row of a saga is damaged: restore it",
                metadata: ["saga": "\(row.id)", "reason": "\(row.reason)"]
            )
            try await log.postpone(row.id, until: due.now + .seconds(60))
        }
        // Sagas that were put down during the read have made room.
        return isBehind ? .zero : due.next.map { $0 - due.now }
    }
}
