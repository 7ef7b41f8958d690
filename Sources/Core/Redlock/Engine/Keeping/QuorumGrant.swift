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
}
