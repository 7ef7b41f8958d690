// SPDX-License-Identifier: Apache-2.0

import LockCore

/// Keeps a release open through an outage, for a caller that needs to know whether it still held the lock.
struct ReleaseRetry {
    static let intervalNanoseconds: Int64 = 50_000_000

    /// Whether the caller still waits.
    let isWanted: () -> Bool
    /// The nodes that may have had the key without reporting it, because they failed or their reply was lost.
    var uncertain: NodeSet = []

    /// Only the first reply shows whether the node had the key, so it is awaited through a stall of 3 s.
    ///
    /// A node that did not have the key is no substitute for a slow one.
    func pendingRound(_ round: ReleaseRound, among nodes: NodeSet) -> PendingRound {
        let failed: NodeSet = nodes.subtracting(round.deleted).subtracting(round.open)
        return PendingRound(.acquire, failedNodes: failed, usefulNanoseconds: 6_000_000_000)
    }

    /// A lock is reported as not held only if the uncertain nodes could not have completed its quorum.
    func decision(of round: ReleaseRound, quorum: Quorum) -> ReleaseRound.Decision? {
        guard round.decision == .released(wasHeld: false),
            quorum.settled.isReached(by: round.deleted.union(uncertain).union(round.open))
        else {
            return round.decision
        }
        return round.open.isEmpty ? .incomplete : nil
    }
}
