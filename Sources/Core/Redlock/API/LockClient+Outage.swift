// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport
import Synchronization

extension LockClient {
    /// Extends a lock by its owner token, and retries for up to the outage tolerance.
    package func extendThroughOutage(_ lock: LockKind, ownerToken: OwnerToken, ttl: Duration) async throws -> Duration {
        try await retrying { try await extend(resolveSlot(lock, of: ownerToken), ownerToken: ownerToken, ttl: ttl) }
    }

    /// Validates a lock, and resolves a semaphore to the slot that the owner holds, or to slot 0 if it holds none.
    private func resolveSlot(_ lock: LockKind, of owner: OwnerToken) async throws -> LockKind {
        try ResourceName.validate(lock.resource)
        guard let count = lock.slotCount else { return lock }
        _ = try LockKind.slot(named: lock.resource, count: count)
        for slot in (0..<count).map(lock.withSlotNumber) {
            let status: LockStatus = try await inspect(slot)
            guard status.isQuorumReachable else { throw RedlockError.noQuorum(lock.resource, "find", status.reports) }
            if status.holder != nil, status.ownerTokens.contains(where: [owner, owner.spare].contains) { return slot }
        }
        return lock.withSlotNumber(0)
    }

    /// Releases a lock by its owner token, and retries for up to the outage tolerance to learn whether it was held.
    package func releaseThroughOutage(_ lock: LockKind, ownerToken: OwnerToken) async throws -> Bool {
        let lock: LockKind = try await retrying { try await resolveSlot(lock, of: ownerToken) }
        _ = try await retrying { try await core.engine(for: lock) }
        let end: ContinuousClock.Instant = outageDeadline
        let isCancelled = Atomic<Bool>(false)
        return try await withTaskCancellationHandler {
            try await release(lock, ownerToken: ownerToken) { [core] in
                !isCancelled.load(ordering: .relaxed) && core.runtime.now() < end
            }
        } onCancel: {
            isCancelled.store(true, ordering: .relaxed)
        }
    }

    private var outageDeadline: ContinuousClock.Instant {
        core.runtime.now() + core.engine.context.configuration.outageTolerance
    }

    /// Retries a request while no quorum is available, for up to the outage tolerance.
    ///
    /// The tolerance starts at the first failure, which can take seconds on an unresponsive connection.
    func retrying<Value>(_ request: () async throws -> Value) async throws -> Value {
        var deadline: ContinuousClock.Instant?
        while true {
            do {
                return try await request()
            } catch let error as RedlockError where error.code == .quorumUnavailable {
                let end: ContinuousClock.Instant = deadline ?? outageDeadline
                deadline = end
                guard core.runtime.now() < end, await core.engine.onLoop(\.admission.quorumOutlook) != .unrecoverable
                else {
                    throw error
                }
            }
            for engine in (try? await core.engines()) ?? [core.engine] { engine.submit { $0.nodes.reconnect() } }
            try await core.runtime.sleep(for: .milliseconds(100))
        }
    }

    /// Waits up to the outage tolerance until a quorum is connected, before a request that is not retried.
    package func waitForConnections(for resource: String) async throws {
        let engine: LockEngine = try await core.engine(for: .exclusive(named: resource))
        let end: ContinuousClock.Instant = outageDeadline
        try await engine.waitUntilConnected()
        while core.runtime.now() < end {
            let isOver: Bool = await engine.onLoop { engine in
                engine.nodes.reconnect()
                return engine.context.quorum.isReached(by: engine.sender.connectedNodes)
                    || engine.admission.quorumOutlook == .unrecoverable
            }
            if isOver { return }
            try await core.runtime.sleep(for: .milliseconds(50))
        }
    }

    /// Waits up to a connect timeout for enrolments in progress.
    ///
    /// The first client after a server restart must enrol the nodes before their extensions count.
    func waitForEnrolments(of engine: LockEngine) async throws {
        let end: ContinuousClock.Instant = core.runtime.now() + engine.context.configuration.connectTimeout
        while core.runtime.now() < end,
            await engine.onLoop({ engine in
                !engine.context.quorum.isReached(by: engine.admission.extendingNodes) && engine.admission.isQuorumNear
            })
        {
            try await core.runtime.sleep(for: .milliseconds(10))
        }
    }

    /// Returns whether enough servers may have lost writes that their state proves nothing about an owner token.
    package func mayHaveLostWrites(of resource: String) async throws -> Bool {
        let engine: LockEngine = try await core.engine(for: .exclusive(named: resource))
        guard await mayHaveLostWrites(engine) else { return false }
        guard engine.context.allNodes.contains(where: { engine.context.environment.topology(of: $0) != .direct })
        else { return true }
        // The proof of a lossless failover takes a few round trips.
        engine.submit { $0.admission.enableEnrolment() }
        let end: ContinuousClock.Instant = core.runtime.now() + engine.context.configuration.connectTimeout
        while await mayHaveLostWrites(engine) {
            guard core.runtime.now() < end, await engine.onLoop(\.admission.isQuorumNear) else { return true }
            try await core.runtime.sleep(for: .milliseconds(20))
        }
        return false
    }

    private func mayHaveLostWrites(_ engine: LockEngine) async -> Bool {
        await engine.onLoop { engine in
            let nodes: [Int] = engine.context.allNodes.filter { node in
                switch engine.admission.machine.nodes[node].state {
                case .notEnrolled(let reason), .enrolling(let reason), .quarantined(let reason):
                    reason != .requested
                default: false
                }
            }
            return engine.context.quorum.isBlocked(by: NodeSet(nodes))
        }
    }

    /// Whether only a quarantine prevents a quorum.
    package var isQuarantined: Bool {
        get async {
            for engine in (try? await core.engines()) ?? []
            where await engine.onLoop(\.admission.quorumOutlook) == .recoveryScheduled {
                return true
            }
            return false
        }
    }
}
