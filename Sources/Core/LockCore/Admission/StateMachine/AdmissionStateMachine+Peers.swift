// SPDX-License-Identifier: Apache-2.0

/// When the other servers of a replicated node are queried, and what the record says about them.
extension AdmissionStateMachine {
    private static let pollNanoseconds: ClosedRange<Int64> = 100_000_000...1_000_000_000

    /// How long a replica must be missing before it no longer counts.
    private static let absenceMilliseconds: Int64 = 30_000

    /// The servers that have responded, with their clocks compared with the primary's.
    func peers(of node: Int) -> [Peer] {
        nodes[node].connection?.survey.peers(primaryClock: clocks.offsets[node], at: environment.now) ?? []
    }

    /// A server that an operator has queried.
    package func peer(of node: Int, at address: String, _ facts: ServerFacts, clock sample: ClockSample?) -> Peer {
        var clock = ClockOffset()
        if let sample { clock.read(sample) }
        return Peer(
            address: address,
            facts: facts,
            clockLead: clock.lead(over: clocks.offsets[node], at: environment.now)
        )
    }

    /// Queries the peers after an inspection, if a proof is outstanding or votes are acknowledged.
    mutating func surveyPeers(of node: Int) {
        guard let record = nodes[node].record, record.group ?? record.predecessor?.group != nil,
            let facts = nodes[node].report?.facts
        else { return }
        guard enrolsNodes, !environment.isShuttingDown, record.acknowledgesVotes || awaitsProof(node),
            nodes[node].connection?.maySurvey == true
        else { return }
        nodes[node].connection?.maySurvey = false
        // Behind one address, the listed ones belong to the provider's network.
        guard configuration.replicatedNodes.contains(node) || !record.acknowledgesVotes,
            !facts.replication.hidesReplicas
        else { return }
        let previous: String? = awaitsProof(node) ? record.predecessor?.group.address : nil
        let addresses: [String] = (previous.map { [$0] } ?? []) + facts.replication.onlineAddresses
        for address in nodes[node].connection?.survey.begin(addresses) ?? [] {
            let query = PeerQuery(
                node: node,
                address: address,
                disconnectCount: nodes[node].disconnectCount,
                subject: PeerSurvey.Subject(facts)
            )
            actions.append(.inspectPeer(query))
        }
    }

    mutating func peerInspected(_ query: PeerQuery, _ facts: ServerFacts?, _ clock: ClockSample?) -> Bool {
        let node: Int = query.node
        guard nodes[node].disconnectCount == query.disconnectCount,
            nodes[node].connection?.survey.subject == query.subject
        else { return false }
        let hasUnknownReplicas = nodes[node].connection?.survey.end(query.address, facts: facts, clock: clock)
        if hasUnknownReplicas == true { nodes[node].connection?.maySurvey = true }
        return true
    }

    /// The time until the next inspection while a proof or a witness is awaited; it grows as either becomes unlikely.
    mutating func pollDelay(of node: Int) -> Int64? {
        guard enrolsNodes, awaitsProof(node) || awaitsWitness(node) else {
            nodes[node].connection?.pollingSince = nil
            return nil
        }
        let since: Instant = nodes[node].connection?.pollingSince ?? environment.now
        nodes[node].connection?.pollingSince = since
        let delay: Int64 = since.nanoseconds(until: environment.now) / 16
        return min(max(delay, Self.pollNanoseconds.lowerBound), Self.pollNanoseconds.upperBound)
    }

    /// The group of a new record, without witnesses; replicas that have not followed yet still count.
    func group(of node: Int, _ facts: ServerFacts, votes: VotePolicy, bound: Int64?) -> ReplicaGroup? {
        guard votes == .acknowledged || votes == .direct && bound != nil && facts.replication.history != nil else {
            return nil
        }
        let known: ReplicaGroup? = nodes[node].writtenRecord?.group
        let recorded: Int = max(known?.replicaCount ?? 0, known?.witnesses?.members.count ?? 0)
        return ReplicaGroup(
            history: facts.replication.history ?? "",
            address: facts.address,
            replicaCount: max(recorded, facts.replication.onlineAddresses.count)
        )
    }

    func refreshedGroup(of node: Int, _ record: NodeRecord, _ facts: ServerFacts) -> ReplicaGroup? {
        guard !facts.refusesInformation else { return record.group }
        guard var new = group(of: node, facts, votes: record.votes, bound: failoverBound(of: node)) else { return nil }
        // Clients may reach one server under different addresses.
        new.address = record.group?.address ?? new.address
        if record.acknowledgesVotes, let known = record.group {
            guard case .continuous(let list) = witnessRevision(of: node) else { return known }
            // A new replica raises the quorum only when it counts.
            (new.witnesses, new.replicaCount) = (list, max(known.replicaCount, list.members.count(where: \.isCounted)))
        }
        if !awaitsProof(node) { forgetMissingReplica(in: &new, after: record.group?.shortage, of: node, facts) }
        return new
    }

    /// Had a replica been promoted that has been missing for so long, this primary would no longer vote.
    ///
    /// One at a time, so that a majority of the smaller group overlaps every majority of the larger one.
    private func forgetMissingReplica(
        in group: inout ReplicaGroup,
        after known: ReplicaGroup.Shortage?,
        of node: Int,
        _ facts: ServerFacts
    ) {
        let (online, syncs) = (facts.replication.onlineAddresses.count, facts.replication.syncs)
        guard online < group.replicaCount, group.witnesses == nil || online >= group.quorum,
            group.replicaCount > 1 || failoverBound(of: node) != 0,
            let now = nodes[node].report?.serverMicroseconds
        else { return }
        guard let known, known.syncs == syncs, online <= known.onlineCount else {
            group.shortage = ReplicaGroup.Shortage(serverMicroseconds: now, onlineCount: online, syncs: syncs)
            return
        }
        if now - known.serverMicroseconds > max(failoverBound(of: node) ?? 0, Self.absenceMilliseconds) * 1_000 {
            group.replicaCount -= 1
        } else {
            group.shortage = known
        }
    }
}
