// SPDX-License-Identifier: Apache-2.0

import LockCore

/// What a quorum has granted to an attempt.
///
/// Only the decision of an `AcquireRound` makes one.
struct QuorumGrant {
    let footprint: Footprint
    let validUntil: Instant
    /// The fencing tokens that are reserved: the first is that of the grant, the others are for hand-overs.
    ///
    /// Nil in the compatible profile, and for a share.
    let tokens: ClosedRange<Int64>?
    /// From when the lock counts as held; the time for which an attempt was parked is no part of that.
    let began: Instant
}
