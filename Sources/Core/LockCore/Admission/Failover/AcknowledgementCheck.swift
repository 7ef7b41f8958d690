// SPDX-License-Identifier: Apache-2.0

/// The commands after a write with votes which show that enough witnesses have those votes.
package struct AcknowledgementCheck: Hashable, Sendable {
    package enum Verdict: Hashable, Sendable {
        case acknowledged
        /// The primary may be isolated or replaced.
        case missing
        /// The addresses may belong to other processes now.
        case replicasChanged
    }

    private let history: String
    private let syncs: ReplicationStatus.SyncCounts
    private let addresses: [String]
    private let quorum: Int
    package let areReplicasHidden: Bool
    /// `WAIT` counts every replica, so it must outnumber those that are no witnesses.
    private let awaitedCount: Int

    /// Nil if the list is outdated, or fewer witnesses than the quorum are online.
    init?(of group: ReplicaGroup, quorum wanted: Int, primary: ServerFacts) {
        guard let list = group.witnesses, list.describes(primary), group.history == primary.replication.history ?? ""
        else { return nil }
        (history, syncs, areReplicasHidden) = (group.history, list.syncs, primary.replication.hidesReplicas)
        addresses = list.members.filter(\.isCounted).map(\.address)
        quorum = list.members.isEmpty ? 0 : wanted
        let online: Int = list.onlineCount(at: primary)
        guard online >= quorum else { return nil }
        awaitedCount = quorum + primary.replication.onlineAddresses.count - online
    }

    /// `WAIT` covers only the writes of its connection, and a vote may write nothing; so the key is written after the offset is read.
    package func commands(key: String, timeoutMilliseconds: Int64) -> [[String]] {
        [
            ["INFO", "replication"], ["SET", key, "", "PX", "60000"],
            ["WAIT", "\(awaitedCount)", "\(timeoutMilliseconds)"], ["INFO", "replication"], ["INFO", "stats"],
        ]
    }

    /// - Parameters:
    ///   - before: the reply to the first `INFO`.
    ///   - after: the replies to the other two.
    ///   - confirmedCount: the reply to `WAIT` if the key was written; it decides where the offsets are hidden.
    package func verdict(before: [UInt8], after: [UInt8], confirmedCount: Int = 0) -> Verdict {
        let (written, status) = (ReplicationStatus(info: before), ReplicationStatus(info: after))
        guard written.history ?? "" == history, status.history ?? "" == history, status.syncs == syncs else {
            return .replicasChanged
        }
        let count: Int = status.replicas.count {
            $0.isOnline && addresses.contains($0.address) && $0.acknowledgedOffset >= written.offset
        }
        let isAcknowledged: Bool = areReplicasHidden ? confirmedCount >= awaitedCount : count >= quorum
        return isAcknowledged ? .acknowledged : .missing
    }
}
