// SPDX-License-Identifier: Apache-2.0

/// Acknowledged votes: which replicas count, and how that changes.
extension AdmissionStateMachine {
    /// Whether the next record of the node acknowledges votes.
    ///
    /// A node without a record has the mode that this client last saw there, or else that of the set.
    package func acknowledgesVotes(_ node: Int) -> Bool {
        let isReplicated: Bool = configuration.replicatedNodes.contains(node)
        if isReplicated, configuration.acknowledgesVotes == true { return true }
        return nodes[node].acknowledgedVotes ?? environment.firstPartition?[node].acknowledgedVotes
            ?? (isReplicated && isSetAcknowledged)
    }

    /// Whether the next record of a standalone node notes that the replicated ones acknowledge votes.
    ///
    /// Only an operator's request overrides their records.
    func peersAcknowledgeVotes(_ node: Int, isRequested: Bool = false) -> Bool {
        !configuration.replicatedNodes.contains(node)
            && configuration.replicatedNodes.contains {
                acknowledgesVotes($0) && (isRequested || nodes[$0].acknowledgedVotes != false)
            }
    }

    private var isSetAcknowledged: Bool {
        nodes.contains { $0.acknowledgedVotes == true || $0.writtenRecord?.peersAcknowledgeVotes == true }
    }

    /// Nil if the record has no list that applies to the primary as it is.
    func acknowledgementCheck(of node: Int) -> AcknowledgementCheck? {
        guard let group = nodes[node].record?.group, let list = group.witnesses, let facts = nodes[node].report?.facts,
            group.history == facts.replication.history, list.applies(to: facts)
        else { return nil }
        return AcknowledgementCheck(history: group.history, list: list, primary: facts)
    }

    /// Nil while replicas have yet to respond.
    func witnessRevision(of node: Int) -> WitnessList.Revision? {
        guard let record = nodes[node].record, let facts = nodes[node].report?.facts,
            let connection = nodes[node].connection, !connection.maySurvey,
            !connection.survey.isAwaiting(facts.replication.onlineAddresses)
        else { return nil }
        return WitnessList.revision(of: record.group?.witnesses, primary: facts, peers: peers(of: node))
    }

    func stateWithoutWitness(of node: Int, _ facts: ServerFacts) -> AdmissionState {
        guard !facts.replication.onlineAddresses.isEmpty else { return .unacknowledged }
        // A read-only client reports what the next lock request will find.
        guard enrolsNodes else { return .admitted }
        switch witnessRevision(of: node) {
        case nil, .continuous: return environment.isShuttingDown ? .unacknowledged : .refreshing
        case .broken, .unavailable: return .unacknowledged
        }
    }

    func awaitsWitness(_ node: Int) -> Bool {
        guard let record = nodes[node].record, record.acknowledgesVotes else { return false }
        return nodes[node].acknowledgement == nil || record.group?.witnesses?.members.allSatisfy(\.isCounted) != true
    }

    /// The second step of adding witnesses, which is acknowledged under the earlier list.
    func dueAdmissionOfWitnesses(to record: NodeRecord, on node: Int) -> RecordWrite? {
        guard let check = nodes[node].acknowledgement, var list = record.group?.witnesses,
            !list.members.allSatisfy(\.isCounted)
        else { return nil }
        for index in list.members.indices { list.members[index].isCounted = true }
        var write: RecordWrite = write(.refresh, of: record, on: node)
        write.record.group?.witnesses = list
        write.acknowledgement = check
        return write
    }
}
