// SPDX-License-Identifier: Apache-2.0

import LockCore

/// What a quorum has granted to an attempt.
///
/// Only `AcquireAttempt` makes one, from the decision of its round.
struct QuorumGrant {
    let footprint: Footprint
    let validUntil: Instant
    /// The fencing tokens that are reserved: the first is that of the grant, the others are for hand-overs.
    ///
    /// Nil in the compatible profile, and for a share.
    let tokens: ClosedRange<Int64>?
    /// How long the counter of the tokens lives, if it must be set again.
    let counterLifeMilliseconds: Int64
}

/// How a line of waiters turns a grant into a lease.
protocol LeaseKeeping: AnyObject {
    /// Makes the lease of an operation, and keeps it until it is released, lost, handed over or given away.
    ///
    /// Only `LineDriver` calls this, for the first waiter, when its attempt is granted. Every other lease comes from
    /// `HeldLease.handOver`.
    func makeLease(from grant: QuorumGrant, for operation: AcquireOperation, observer: any LeaseObserver) -> HeldLease
}

/// What the keeper tells the line that a lease came from, whose other waiters may wait for its end.
protocol LeaseObserver: AnyObject {
    /// The first of the extensions that are under way has begun, or the last one has ended.
    func extendingChanged(of lease: HeldLease)

    /// The lock has gone from the lease to a successor, whose lease is kept now.
    func handedOver(_ lease: HeldLease, to next: Succession)

    /// The lease is lost, or another process may end it.
    func leaseEnded(_ lease: HeldLease)

    /// The release of the lease is about to be sent.
    func releaseBegan(of lease: HeldLease)

    /// A quorum has answered the release, or no more answers can come.
    func releaseAnswered(of lease: HeldLease, wokeWaiter: Bool)
}
