// SPDX-License-Identifier: Apache-2.0

/// The locks of one election, all of which any client can look at.
struct ElectionNames: Sendable {
    /// So long that every name with what is added to it can be that of a lock, in bytes.
    static let longestElection = 256
    static let longestIdentity = 128

    /// The lock that the leader holds.
    let leadership: String

    init(_ election: String) {
        leadership = election
    }

    /// The lock of a handover request: its holder asks the leader to hand over to the candidate in its note.
    var handover: String { leadership + "/handover" }

    /// A candidate has a share in it for as long as it campaigns.
    func candidacy(of identity: String) -> String { leadership + "/candidate/" + identity }

    /// The election that the lock of a candidate belongs to; nil if it is no such lock.
    static func election(ofCandidacy name: String, of identity: String) -> String? {
        let end = ElectionNames("").candidacy(of: identity)
        return name.hasSuffix(end) ? String(name.dropLast(end.count)) : nil
    }

    /// All candidates.
    var candidacies: String { leadership + "/candidate/*" }
}
