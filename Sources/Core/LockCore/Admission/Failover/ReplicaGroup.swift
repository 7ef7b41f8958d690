// SPDX-License-Identifier: Apache-2.0

/// What a record says about the replication of its primary, so that a successor can be compared with it.
package struct ReplicaGroup: Hashable, Sendable {
    /// The primary's `master_replid`.
    var history: String
    /// Where clients reached the primary; nil behind a single address.
    var address: String?
    /// How many replicas could be promoted.
    package var replicaCount: Int
    /// Nil without acknowledged votes, and until a replica has been identified.
    package var witnesses: WitnessList?
    var shortage: Shortage?

    /// Since when the primary has had fewer replicas; it is recorded, because most clients exit before it counts.
    struct Shortage: Hashable, Sendable {
        let serverMicroseconds: Int64
        let onlineCount: Int
        /// While they stay, no replica has returned.
        let syncs: ReplicationStatus.SyncCounts?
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
