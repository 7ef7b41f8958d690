// SPDX-License-Identifier: Apache-2.0

/// An event concerning a client's locks or nodes.
@nonexhaustive(warn) public enum RedlockEvent: Hashable, Sendable {
    /// A lock was granted to this client; the token is nil in the compatible profile.
    case granted(resource: String, fencingToken: FencingToken?, waited: Duration)
    /// An attempt found the lock held by others.
    case contended(resource: String)
    /// A lease of this client ended before it was released.
    case lost(resource: String, reason: String)
    /// No quorum of nodes confirmed the release of a lease of this client, so that the lock may still be held.
    case releaseUnconfirmed(UnconfirmedRelease)
    /// A node failed to record a grant in the history (``LockOptions/recordedGrants``).
    case grantNotRecorded(resource: String, node: String, reason: String)
    /// The vote of a node counts from now on.
    case nodeAdmitted(node: String)
    /// The vote of a node does not count, for this reason, until further notice.
    case nodeRefused(node: String, reason: String)
    /// A node's clock jumped by about the given duration, so the node is enrolled again.
    case clockJumped(node: String, by: Duration)
    /// The client's clock stalled or jumped by about the given duration, so all its leases were dropped.
    case ownClockJumped(by: Duration)
    /// The key of a lease was restored on a node that had lost it.
    case repaired(resource: String, node: String)
    /// The outcome of a command on a node is unknown, so the client undoes its possible effect.
    case unknownReply(resource: String, node: String, reason: String)
}
