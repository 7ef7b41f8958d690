// SPDX-License-Identifier: Apache-2.0

import LockCore

/// What one owner token has set on the nodes, or may have set: all that a release must take back.
///
/// An attempt begins it, and goes on noting votes that come behind its decision. The lease has it from then on, and so
/// has every lease that the lock is handed over to. Touched on the loop only.
final class Footprint {
    /// Of slots, with the number that a quorum granted, or else the most nodes, once that is known.
    var lock: LockKind
    let ownerToken: OwnerToken
    /// When the nodes were asked first.
    let start: Instant
    /// The times asked for; those of the longest extension once the lease was extended.
    var timing: LeaseTiming
    /// When a node was last sent something that has it keep the key for the whole TTL.
    var lastAsked: Instant
    /// The nodes that were asked for the lock, and have not refused.
    var asked: NodeSet = []
    /// The nodes whose vote came too late: a release is on its way there.
    var takenBack: NodeSet = []
    /// The nodes that the key was set on again while the lease was held.
    var repaired: NodeSet = []
    /// Whether nothing may set the key any more: a release is on its way, or another process has the owner token.
    var isClosed = false
    var isGivenAway: Bool = false

    init(lock: LockKind, ownerToken: OwnerToken, timing: LeaseTiming, start: Instant) {
        self.lock = lock
        self.ownerToken = ownerToken
        self.timing = timing
        self.start = start
        lastAsked = start
    }

    var tokens: NodeTokens { NodeTokens(ownerToken, nodesWithSpare: takenBack) }

    /// The nodes that have the key under one of the two tokens, or may have it, and were not sent its release yet.
    var nodesWithKey: NodeSet { asked.subtracting(takenBack).union(repaired) }
}
