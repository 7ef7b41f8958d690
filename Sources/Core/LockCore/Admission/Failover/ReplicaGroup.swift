// SPDX-License-Identifier: Apache-2.0

/// What a record says about the replication of its primary, so that a successor can be compared with it.
package struct ReplicaGroup: Hashable, Sendable {
    /// The primary's `master_replid`; empty if it is hidden.
    var history: String
    /// Where clients reached the primary; nil behind a single address.
    package var address: String?
    /// How many replicas could be promoted.
    package var replicaCount: Int
    /// Nil without acknowledged votes, and until enough replicas have been online.
    package var witnesses: WitnessList?
    var shortage: Shortage?

    /// How many replicas must have a vote: with the primary, they are a majority of the servers.
    package var quorum: Int { max(1, (replicaCount + 1) / 2) }

    /// Whether the server replaces the recorded primary as its only replica, so that no other server can acknowledge that one.
    func isOnlyReplica(_ server: ServerFacts) -> Bool {
        let members: [WitnessList.Member] = witnesses?.members ?? []
        // A primary that restarts from a snapshot reports its former history too.
        return replicaCount == 1 && members.count <= 1 && server.formerReplicationID == history
            && (address == nil || address != server.address)
            && members.allSatisfy { $0.runID == nil || $0.runID == server.runID || $0.address == server.address }
    }

    /// Since when the primary has had fewer replicas; it is recorded, because most clients exit before it counts.
    struct Shortage: Hashable, Sendable {
        let serverMicroseconds: Int64
        let onlineCount: Int
        /// While they stay, no replica has returned.
        let syncs: ReplicationStatus.SyncCounts
    }
}

/// A time without a vote, in milliseconds.
struct QuarantineLength: Hashable, Sendable {
    /// The first part, in which extensions do not count either.
    var fork: Int64 = 0
    var total: Int64 = 0
}

/// The primary before a failover, as its record described it.
package struct Predecessor: Hashable, Sendable {
    let runID: String
    let evictedKeys: Int64
    let group: ReplicaGroup
    /// The rest of its own quarantine when the successor was enrolled; no proof shortens that.
    var quarantine: QuarantineLength
}
