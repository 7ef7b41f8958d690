// SPDX-License-Identifier: Apache-2.0

/// The replicas whose acknowledgement makes a vote count.
///
/// A primary lists its replicas by address only. The list binds each address to a process for as long as no replica connects;
/// then it must be revised.
package struct WitnessList: Hashable, Sendable {
    package struct Member: Hashable, Sendable {
        package let address: String
        /// Nil if no client could query it; it then stops a replaced primary, but proves nothing about the successor.
        var runID: String?
        /// The most by which its clock differed from the primary's.
        var clockErrorMicroseconds: Int64?
        /// False until the counted members have the record that names it: a successor with the earlier record would not ask it.
        package var isCounted: Bool
    }

    /// What the replicas of a primary mean for its list.
    enum Revision: Hashable, Sendable {
        /// So many counted members have never left that no other server can have voted.
        case continuous(WitnessList)
        /// The members may have served another primary; these replicas can start a new list.
        case broken(WitnessList)
        /// Too few replicas are online.
        case unavailable

        var list: WitnessList? {
            switch self {
            case .continuous(let list), .broken(let list): list
            case .unavailable: nil
            }
        }
    }

    /// Empty while a promoted only replica votes alone; otherwise at least one is counted.
    package var members: [Member]
    let syncs: ReplicationStatus.SyncCounts
    /// The primary's offset when the list was made; any later full synchronization starts a backlog above it.
    let offset: Int64
    /// Evictions reach the replicas, and cannot be ruled out once the primary is gone.
    let mayEvict: Bool

    /// How many counted members are online.
    func onlineCount(at primary: ServerFacts) -> Int {
        primary.replication.onlineAddresses.count { address in
            members.contains { $0.isCounted && $0.address == address }
        }
    }

    /// Whether no replica has connected since the list was made.
    func describes(_ primary: ServerFacts) -> Bool {
        syncs == primary.replication.syncs && (members.isEmpty || mayEvict == primary.mayEvict)
    }

    /// - Parameter peers: the servers that responded since the primary reported its facts.
    static func revision(of group: ReplicaGroup, primary: ServerFacts, peers: [Peer]) -> Revision {
        let (list, addresses): (WitnessList?, [String]) = (group.witnesses, primary.replication.onlineAddresses)
        if let list, list.members.isEmpty, list.describes(primary), addresses.isEmpty { return .continuous(list) }
        let followers: [Peer] = peers.online(at: primary).filter { $0.follows(primary) }
        let kept: [Member]? = list?.continuedMembers(needing: max(1, group.replicaCount / 2), primary, followers)
        let added: [Member] = addresses.filter { address in kept?.contains { $0.address == address } != true }.map {
            Member(address: $0, isCounted: kept?.isEmpty != false)
        }
        let members: [Member] = ((kept ?? []) + added).map { $0.identified(among: followers) }
        guard members.count >= (kept == nil ? group.quorum : 1) else { return .unavailable }
        let new: WitnessList = WitnessList(of: primary, members.sorted { $0.address < $1.address })
        guard let list, kept != nil else { return .broken(new) }
        // A member that was synchronized at this very offset looks as if it had left, until the offset is renewed.
        let isCurrent: Bool =
            list.members == new.members && list.describes(primary) && !primary.replication.isFar(from: list.offset)
            && !followers.contains { $0.facts.replication.wasResynchronized(after: list.offset) }
        return .continuous(isCurrent ? list : new)
    }

    /// The members that stay on the list; nil unless enough counted ones have certainly never followed another primary.
    ///
    /// A server that returns from another primary needs a full synchronization.
    private func continuedMembers(needing needed: Int, _ primary: ServerFacts, _ followers: [Peer]) -> [Member]? {
        let current: ReplicationStatus.SyncCounts = primary.replication.syncs
        let full: Int = Int(current.full - syncs.full)
        let partial: Int = Int(current.partial - syncs.partial) - (primary.hasDualChannel ? full : 0)
        // A server that was a replica of this one and then a primary has synchronized twice.
        guard !members.isEmpty else { return min(full, partial) >= 0 && full + partial <= 1 ? [] : nil }
        let present: [Member] = members.filter { primary.replication.onlineAddresses.contains($0.address) }
        guard current != syncs else { return present.count(where: \.isCounted) >= needed ? present : nil }

        var (stayed, plausible, silent): ([Member], [Member], [Member]) = ([], [], [])
        var arrivals: Int = primary.replication.onlineAddresses.count - present.count
        for member in present {
            guard member.runID != nil, let peer = followers.first(where: { $0.address == member.address }) else {
                silent.append(Member(address: member.address, isCounted: member.isCounted))
                continue
            }
            let status: ReplicationStatus = peer.facts.replication
            if peer.facts.runID != member.runID || status.isSyncing || status.wasResynchronized(after: offset) {
                arrivals += 1
            } else if status.backlogStart <= offset {
                stayed.append(member)
            } else {
                plausible.append(member)
            }
        }
        // Each full synchronization that no newcomer explains may be that of a member whose backlog proves nothing.
        let isReset: Bool = full < 0 || current.partial < syncs.partial
        let doubts: Int = isReset ? members.count : max(0, full - max(0, arrivals - max(0, partial)))
        let uncertain: [Member] = plausible + silent
        let responsive: Int = uncertain.count { member in
            member.isCounted
                && primary.replication.replicas.contains { $0.address == member.address && $0.isResponsive }
        }
        guard stayed.count(where: \.isCounted) + max(0, responsive - doubts) >= needed else { return nil }
        return stayed + (responsive > doubts ? uncertain : [])
    }
}

extension WitnessList {
    init(of primary: ServerFacts, _ members: [Member]) {
        let status: ReplicationStatus = primary.replication
        self.init(members: members, syncs: status.syncs, offset: status.offset, mayEvict: primary.mayEvict)
    }
}

extension WitnessList.Member {
    /// Readings vary with the round trip, so the error is replaced only by a certainly larger one, or a clearly smaller one.
    fileprivate func identified(among peers: [Peer]) -> Self {
        guard let peer = peers.first(where: { $0.address == address }) else { return self }
        var member: Self = self
        member.runID = runID ?? peer.facts.runID
        guard let error = peer.clockError else { return member }
        let recorded: Int64 = (clockErrorMicroseconds ?? -1) * 1_000
        if peer.certainClockError > recorded || error + 1_000_000 < recorded {
            member.clockErrorMicroseconds = error / 1_000 + 1
        }
        return member
    }
}
