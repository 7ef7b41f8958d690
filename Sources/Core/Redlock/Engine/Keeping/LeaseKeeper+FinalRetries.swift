// SPDX-License-Identifier: Apache-2.0

import DequeModule
import LockCore
import RedisTransport
import Synchronization

/// Delays a shutdown while releases are retried, so that a brief stall of the nodes does not leave a lock held for its whole TTL.
extension LeaseKeeper {
    /// How long after a failed release a shutdown waits for its retries.
    private var retryWindowNanoseconds: Int64 {
        // A failover takes longer than a stall, and its new primary may have the lock.
        context.allNodes.contains { context.surroundings.topology(of: $0) != .direct } ? 5_000_000_000 : 2_000_000_000
    }
    private static let pollNanoseconds: Int64 = 20_000_000

    func noteUnconfirmedRelease(of lease: HeldLease) {
        let now: Instant = context.now
        while let first = unfinished.unconfirmed.first, first.retryEnd <= now { unfinished.unconfirmed.removeFirst() }
        // The nodes have already failed to respond to the renewals of such a lease.
        guard lease.state.withLock({ $0.loss != .expired }) else { return }
        unfinished.unconfirmed.append(
            (lease, min(lease.validUntil, now.advanced(byNanoseconds: retryWindowNanoseconds)))
        )
    }

    /// Calls back when every recent release is confirmed by a quorum or its retry window has passed.
    func whenRetriesHaveEnded(_ completion: @escaping () -> Void) {
        let now: Instant = context.now
        unfinished.unconfirmed = unfinished.unconfirmed.filter { lease, retryEnd in
            guard now < retryEnd else { return false }
            guard releaser.unconfirmedNodes(of: lease.footprint).count <= context.quorum.nodesThatMayFail else {
                return true
            }
            // A retry does not report whether the nodes still had the key, which a minimum hold depends on.
            if lease.keptUntil == nil { lease.state.withLock { $0.releaseOutcome = .released } }
            return false
        }
        guard !unfinished.unconfirmed.isEmpty else { return completion() }
        _ = context.schedule(inNanoseconds: Self.pollNanoseconds) { [self] in whenRetriesHaveEnded(completion) }
    }
}
