// SPDX-License-Identifier: Apache-2.0

/// The commands after a write with votes which show that a witness has those votes.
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
    /// `WAIT` counts every replica, so it must outnumber those that are no witnesses.
    private let awaitedCount: Int

    init(history: String, list: WitnessList, primary: ServerFacts) {
        let counted: [String] = list.members.filter(\.isCounted).map(\.address)
        (self.history, syncs, addresses) = (history, list.syncs, counted)
        awaitedCount = 1 + primary.replication.onlineAddresses.count { !counted.contains($0) }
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
    package func verdict(before: [UInt8], after: [UInt8]) -> Verdict {
        let (written, status) = (ReplicationStatus(info: before), ReplicationStatus(info: after))
        guard written.history == history, status.history == history, status.syncs == syncs else {
            return .replicasChanged
        }
        let isAcknowledged: Bool = status.replicas.contains {
            $0.isOnline && addresses.contains($0.address) && $0.acknowledgedOffset >= written.offset
        }
        return isAcknowledged ? .acknowledged : .missing
    }
}
