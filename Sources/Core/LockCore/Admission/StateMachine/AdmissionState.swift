// SPDX-License-Identifier: Apache-2.0

/// Whether a node's vote counts, and if not, why.
package enum AdmissionState: Hashable, Sendable {
    /// There is no connection, or no valid inspection.
    case unknown
    /// The node's vote counts.
    case admitted
    /// The node may have lost leases that are still valid.
    case quarantined(EnrolmentReason)
    /// The node must be enrolled, but this client has not needed votes yet, and so writes no records.
    case notEnrolled(EnrolmentReason)
    /// The node is being enrolled, or will be once the other nodes have responded.
    case enrolling(EnrolmentReason)
    /// The node lost no lease, but its record must be updated before it grants another.
    case refreshing
    /// Too few replicas back its votes; it grants again when they return, or have been missing for long enough.
    case settling
    /// Too few replicas back its votes, and it grants nothing until a replica does or an operator intervenes.
    case unacknowledged
    /// The node is configured, but is neither a current nor a future member.
    case standby
    /// The node's record could not be read or written.
    case enrolmentFailed(String)
    /// The node has no vote until an operator intervenes.
    case refused(Refusal)
    /// The record of the given node contradicts this client's list, so no vote counts.
    case membersDisagree(node: Int)

    /// Whether extensions count in this state.
    ///
    /// A quarantined node may lack keys, but those that it has are valid. If replicas are missing,
    /// `AcknowledgementCheck` decides for each vote.
    var countsExtensions: Bool {
        switch self {
        case .admitted, .quarantined, .refreshing, .settling, .unacknowledged: true
        case .standby, .unknown, .notEnrolled, .enrolling, .enrolmentFailed, .refused, .membersDisagree: false
        }
    }

    /// Whether the node will get its vote without an operator.
    package var isTemporary: Bool {
        switch self {
        case .quarantined, .enrolling, .refreshing, .settling: true
        case .standby, .unknown, .admitted, .notEnrolled, .enrolmentFailed, .refused, .membersDisagree, .unacknowledged:
            false
        }
    }

    /// Whether only an operator can give the node its vote.
    var isFinal: Bool {
        switch self {
        // A replaced primary is usually reached through a route that is about to move.
        case .refused(let refusal): refusal != .replaced
        case .membersDisagree: true
        case .standby, .unknown, .admitted, .quarantined, .notEnrolled, .enrolling, .refreshing, .enrolmentFailed,
            .settling, .unacknowledged:
            false
        }
    }
}
