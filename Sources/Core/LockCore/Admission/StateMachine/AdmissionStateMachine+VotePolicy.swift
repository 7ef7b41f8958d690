// SPDX-License-Identifier: Apache-2.0

/// Which nodes acknowledge votes: those that may have replicas, unless a failover bound is declared.
extension AdmissionStateMachine {
    /// The policy of a record that a client writes; a node that has acknowledged votes keeps them when its replicas leave.
    func votePolicy(of node: Int, _ facts: ServerFacts) -> VotePolicy {
        guard !configuration.isBestEffort else { return .bestEffort }
        let isNeeded: Bool = needsAcknowledgements(node, facts, bound: failoverBound(of: node))
        return isNeeded || nodes[node].acknowledgedVotes ? .acknowledged : .direct
    }

    /// The policy and the bound of an operator's enrolment.
    ///
    /// Only a bound ends acknowledgements: replicas that are missing may serve another primary.
    package func requestedPolicy(of node: Int, _ report: NodeReport) -> (votes: VotePolicy, bound: Int64?) {
        guard !configuration.isBestEffort else { return (.bestEffort, nil) }
        let record: NodeRecord? = report.place.record
        let keepsBound: Bool = !configuration.acknowledgesVotes && record?.acknowledgesVotes != true
        let bound: Int64? =
            configuration.failoverBoundMilliseconds ?? (keepsBound ? record?.failoverBoundMilliseconds : nil)
        let hadReplicas: Bool = record?.acknowledgesVotes == true || record?.group?.replicaCount ?? 0 > 0
        let isNeeded: Bool = needsAcknowledgements(node, report.facts, bound: bound) || hadReplicas && bound == nil
        return (isNeeded ? .acknowledged : .direct, bound)
    }

    private func needsAcknowledgements(_ node: Int, _ facts: ServerFacts, bound: Int64?) -> Bool {
        let mayHaveReplicas: Bool =
            configuration.sentinelNodes.contains(node) || facts.replication.hasReplicas != .no
            || facts.refusesInformation && !isVouchedFor(facts)
        return mayHaveReplicas && (bound == nil || configuration.acknowledgesVotes)
    }

    /// Whether only an operator may change the record to acknowledged votes, because clients may rely on it as it is.
    func lacksAcknowledgements(_ record: NodeRecord, on node: Int) -> Bool {
        guard record.votes == .direct, let facts = nodes[node].report?.facts else { return false }
        if let bound = failoverBound(of: node) { return needsAcknowledgements(node, facts, bound: bound) }
        return record.hasAmbiguousBound || record.group?.replicaCount ?? 0 > 0
            || configuration.sentinelNodes.contains(node) || facts.replication.hasReplicas == .unknown
    }

    /// Whether the first replica of a standalone server has come online; a bound of zero did not allow for it.
    func hasGainedReplica(_ node: Int) -> Bool {
        guard let record = nodes[node].record, record.votes == .direct, configuration.failoverBoundMilliseconds == nil,
            nodes[node].report?.facts.replication.onlineAddresses.isEmpty == false
        else { return false }
        return failoverBound(of: node).map { $0 == 0 && record.group?.replicaCount == 0 } ?? true
    }
}
