// SPDX-License-Identifier: Apache-2.0

/// The replicas whose acknowledgement makes a vote count.
///
/// A primary lists its replicas by address only. The list binds each address to a process for as long as no replica connects;
/// then it must be revised.
package struct WitnessList: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        package let address: String
        let runID: String
        /// The most by which its clock differed from the primary's.
        var clockErrorMicroseconds: Int64?
        /// False until a counted member has the record that names it: a successor with the earlier record would not ask it.
        package var isCounted: Bool
    }

    /// What the replicas of a primary mean for its list.
    enum Revision: Hashable, Sendable {
        /// A counted member has never left, so no other server can have been proved the successor.
        case continuous(WitnessList)
        /// Every member may have served another primary; these replicas can start a new list.
        case broken(WitnessList)
        /// No replica is online, or those that decide cannot be queried.
        case unavailable

        var list: WitnessList? {
            switch self {
            case .continuous(let list), .broken(let list): list
            case .unavailable: nil
            }
        }
    }

    /// Not empty, and at least one is counted.
    package var members: [Member]
    let syncs: ReplicationStatus.SyncCounts
    /// The primary's offset when the list was made; any later full synchronization starts a backlog above it.
    let offset: Int64
    /// How many other replicas were online then.
    let otherCount: Int
    /// Evictions reach the replicas, and cannot be ruled out once the primary is gone.
    let mayEvict: Bool

    /// Whether the votes of this primary can be acknowledged under the list.
    func applies(to primary: ServerFacts) -> Bool {
        syncs == primary.replication.syncs && mayEvict == primary.mayEvict
            && members.contains { $0.isCounted && primary.replication.onlineAddresses.contains($0.address) }
    }

    /// - Parameter peers: the servers that responded since the primary reported its facts.
    static func revision(of list: WitnessList?, primary: ServerFacts, peers: [Peer]) -> Revision {
        let online: [Peer] = peers.online(at: primary)
        let followers: [Peer] = online.filter { $0.follows(primary) }
        let kept: [Member] = list?.continuousMembers(primary: primary, online: online) ?? []
        let isContinuous: Bool = kept.contains(where: \.isCounted)
        let added: [Member] = followers.filter { peer in
            !isContinuous || !kept.contains { $0.address == peer.address }
        }.map { Member(address: $0.address, runID: $0.facts.runID ?? "", isCounted: !isContinuous) }
        let members: [Member] = ((isContinuous ? kept : []) + added).map { $0.withClock(among: followers) }
        guard !members.isEmpty, let syncs = primary.replication.syncs else { return .unavailable }
        let addresses: [String] = primary.replication.onlineAddresses
        let new: WitnessList = WitnessList(
            members: members.sorted { $0.address < $1.address },
            syncs: syncs,
            offset: primary.replication.offset,
            otherCount: max(0, addresses.count - members.count),
            mayEvict: primary.mayEvict
        )
        if let list, isContinuous {
            // A member that was synchronized at this very offset looks as if it had left, until the offset is renewed.
            let isCurrent: Bool =
                list.members == new.members && list.applies(to: primary)
                && !primary.replication.isFar(from: list.offset)
                && !followers.contains { peer in
                    peer.facts.replication.wasResynchronized(after: list.offset)
                        && members.contains { $0.address == peer.address }
                }
            return .continuous(isCurrent ? list : new)
        }
        let isMemberSilent: Bool = (list?.members ?? []).contains { member in
            member.isCounted && addresses.contains(member.address) && !online.contains { $0.address == member.address }
        }
        return isMemberSilent ? .unavailable : .broken(new)
    }

    /// The members that are online, and have had no full synchronization: a replica that returns from another primary needs that.
    private func continuousMembers(primary: ServerFacts, online: [Peer]) -> [Member] {
        guard let current = primary.replication.syncs else { return [] }
        guard current != syncs else {
            return members.filter { primary.replication.onlineAddresses.contains($0.address) }
        }
        let arrivals: Int = online.count { peer in
            let status: ReplicationStatus = peer.facts.replication
            return !members.contains { $0.runID == peer.facts.runID } || status.isSyncing
                || status.wasResynchronized(after: offset)
        }
        let explained: Int64 = max(0, Int64(arrivals - otherCount) - (current.partial - syncs.partial))
        let areFullSyncsExplained: Bool =
            current.partial >= syncs.partial && (0...explained).contains(current.full - syncs.full)
        return members.filter { member in
            online.contains { peer in
                let status: ReplicationStatus = peer.facts.replication
                return peer.address == member.address && peer.facts.runID == member.runID && peer.follows(primary)
                    && (status.backlogStart <= offset
                        || areFullSyncsExplained && !status.wasResynchronized(after: offset))
            }
        }
    }
}

extension WitnessList.Member {
    /// Readings vary with the round trip, so the error is replaced only by a certainly larger one, or a clearly smaller one.
    fileprivate func withClock(among peers: [Peer]) -> Self {
        guard let peer = peers.first(where: { $0.address == address }), let error = peer.clockError else { return self }
        var member: Self = self
        let recorded: Int64 = (clockErrorMicroseconds ?? -1) * 1_000
        if peer.certainClockError > recorded || error + 1_000_000 < recorded {
            member.clockErrorMicroseconds = error / 1_000 + 1
        }
        return member
    }
}
