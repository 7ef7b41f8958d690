// SPDX-License-Identifier: Apache-2.0

/// Something that happened to the locks or the nodes of a client.
@nonexhaustive(warn) public enum RedlockEvent: Hashable, Sendable {
    /// A lock was granted to this client; the token is nil in the compatible profile.
    case granted(resource: String, fencingToken: FencingToken?, waited: Duration)
    /// An attempt found the lock held by others.
    case contended(resource: String)
    /// A lease of this client ended before it was released.
    case lost(resource: String, reason: String)
    /// No quorum of nodes confirmed the release of a lease of this client, so that the lock may still be held.
    case releaseUnconfirmed(UnconfirmedRelease)
    /// A node did not write down a grant (``LockOptions/recordedGrants``), for this reason.
    case grantNotRecorded(resource: String, node: String, reason: String)
    /// The vote of a node counts from now on.
    case nodeAdmitted(node: String)
    /// The vote of a node does not count, for this reason, until further notice.
    case nodeRefused(node: String, reason: String)
    /// The clock of a node jumped, by about so much; it is enrolled anew.
    case clockJumped(node: String, by: Duration)
    /// The clock of this client stood still or jumped, by about so much; all its leases were dropped.
    case ownClockJumped(by: Duration)
    /// A node that had lost the key of a lease has it again.
    case repaired(resource: String, node: String)
    /// It is unknown whether a node carried a command out; what it may have set is taken back.
    case unknownReply(resource: String, node: String, reason: String)
}
