// SPDX-License-Identifier: Apache-2.0

/// Replaces the quarantine after a failover with what the evidence requires.
extension AdmissionStateMachine {
    /// A smaller gain is not worth a new record, and a shorter quarantine is awaited even by a call that does not wait.
    private static let slackMilliseconds: Int64 = 200

    /// The primary that the node's record describes, if nothing but its replacement has voided that record.
    func predecessor(of node: Int, replacedBecause reason: EnrolmentReason) -> Predecessor? {
        guard reason == .restarted || reason == .promoted, nodes[node].clockJump == nil,
            let record = nodes[node].writtenRecord, !nodes[node].hasSuperseded(record), let runID = record.runID,
            let group = record.group,
            // Behind one address, no replica is identified.
            configuration.replicatedNodes.contains(node) || !record.acknowledgesVotes
        else { return nil }
        return Predecessor(
            runID: runID,
            evictedKeys: record.evictedKeys,
            group: group,
            quarantine: rest(in: record, on: node)
        )
    }

    func awaitsProof(_ node: Int) -> Bool {
        guard let record = nodes[node].record, record.predecessor != nil else { return false }
        return remainingMicroseconds(of: record, on: node) > 0
    }

    /// Whether a few round trips may end the node's quarantine.
    func isProofNear(_ node: Int) -> Bool {
        guard enrolsNodes, case .quarantined = nodes[node].state, awaitsProof(node) else { return false }
        return nodes[node].isWriting || !nodes[node].isInspected || nodes[node].connection?.survey.isAwaiting() == true
            || milliseconds(until: endOfWait(of: node)) <= 5 * Self.slackMilliseconds
    }

    /// A new enrolment of a valid record, with a shorter quarantine or a new list of witnesses.
    func dueSuccession(of node: Int, _ agreement: MembershipAgreement, _ randomBits: () -> UInt64) -> RecordWrite? {
        guard let record = nodes[node].record, record.acknowledgesVotes || awaitsProof(node),
            let facts = nodes[node].report?.facts,
            nodes[node].state.countsExtensions || nodes[node].state == .unacknowledged
        else { return nil }
        let revision: WitnessList.Revision? = record.acknowledgesVotes ? witnessRevision(of: node) : nil
        guard !record.acknowledgesVotes || revision?.list != nil else { return nil }

        let current: QuarantineLength = rest(in: record, on: node)
        var predecessor: Predecessor? = awaitsProof(node) ? record.predecessor : nil
        predecessor?.quarantine = rest(of: record.predecessor?.quarantine, in: record, on: node)
        var (reason, length): (EnrolmentReason, QuarantineLength?) = (record.reason, nil)
        if case .broken = revision {
            // The first witnesses may have just left another primary, whose leases must end.
            var fork: Int64 = current.fork
            if let lost = record.group?.witnesses {
                (reason, predecessor) = (.witnessesLost, nil)
                let isAnyBack: Bool = lost.members.contains { facts.replication.onlineAddresses.contains($0.address) }
                if !isAnyBack { fork = max(fork, forkMilliseconds(of: node, nil)) }
            }
            length = QuarantineLength(fork: fork, total: max(current.total, fork + quarantineMilliseconds(reason)))
        }
        if let proved = predecessor.flatMap({ quarantine(provedAfter: $0, of: node, record, facts) }),
            length != nil || proved.total + Self.slackMilliseconds < current.total
                || current.fork > 0 && record.forkMilliseconds > record.predecessor?.quarantine.fork ?? 0
        {
            length = proved
        }
        guard let length else { return nil }

        var write: RecordWrite = enrolment(of: node, reason, facts, id: RecordID(bits: randomBits()))
        write.record.quarantineMilliseconds = length.total - length.fork
        write.record.allowForFailover(bound: failoverBound(of: node), fork: length.fork)
        write.record.isConfirmed = agreement.isConfirmed
        write.record.group?.witnesses = revision?.list
        write.record.predecessor = predecessor.flatMap { $0.quarantine.total < length.total ? $0 : nil }
        return write
    }

    /// The quarantine from now on, if the peers prove anything.
    private func quarantine(
        provedAfter predecessor: Predecessor,
        of node: Int,
        _ record: NodeRecord,
        _ facts: ServerFacts
    )
        -> QuarantineLength?
    {
        guard
            let evidence = predecessor.evidence(
                successor: facts,
                peers: peers(of: node),
                areVotesAcknowledged: record.acknowledgesVotes
            )
        else { return nil }
        var wait: Int64 = quarantineMilliseconds(.promoted)
        if case .complete(let clockError?) = evidence {
            wait = min(wait, configuration.drift.millisecondsToOutlast(clockError: clockError) ?? wait)
        }
        return QuarantineLength(fork: predecessor.quarantine.fork, total: max(predecessor.quarantine.total, wait))
    }
}
