// SPDX-License-Identifier: Apache-2.0

/// Acknowledged votes: which replicas count, and how that changes.
extension AdmissionStateMachine {
    /// Nil if the record has no list that applies to the primary as it is.
    func acknowledgementCheck(of node: Int, quorum: Int? = nil) -> AcknowledgementCheck? {
        guard let group = nodes[node].record?.group, let facts = nodes[node].report?.facts else { return nil }
        return AcknowledgementCheck(of: group, quorum: quorum ?? group.quorum, primary: facts)
    }

    /// Nil while replicas have yet to respond.
    func witnessRevision(of node: Int) -> WitnessList.Revision? {
        guard let group = nodes[node].record?.group, let facts = nodes[node].report?.facts,
            let connection = nodes[node].connection, !connection.maySurvey,
            !connection.survey.isAwaiting(facts.replication.onlineAddresses)
        else { return nil }
        return WitnessList.revision(of: group, primary: facts, peers: peers(of: node))
    }

    func stateWithoutWitness(of node: Int, _ facts: ServerFacts) -> AdmissionState {
        guard facts.replication.onlineAddresses.count >= nodes[node].record?.group?.quorum ?? .max else {
            return .unacknowledged
        }
        // A read-only client reports what the next lock request will find.
        guard enrolsNodes else { return .admitted }
        return environment.isShuttingDown ? .unacknowledged : .refreshing
    }

    func awaitsWitness(_ node: Int) -> Bool {
        guard let record = nodes[node].record, record.acknowledgesVotes else { return false }
        return nodes[node].acknowledgement == nil || record.group?.witnesses?.members.allSatisfy(\.isCounted) != true
    }

    /// The second step of adding witnesses, which is acknowledged under the earlier list.
    func dueAdmissionOfWitnesses(to record: NodeRecord, on node: Int) -> RecordWrite? {
        guard var group = record.group, var list = group.witnesses, !list.members.allSatisfy(\.isCounted),
            let check = acknowledgementCheck(
                of: node,
                quorum: min(group.quorum, list.members.count(where: \.isCounted))
            )
        else { return nil }
        for index in list.members.indices { list.members[index].isCounted = true }
        (group.witnesses, group.replicaCount) = (list, max(group.replicaCount, list.members.count))
        var write: RecordWrite = write(.refresh, of: record, on: node)
        (write.record.group, write.acknowledgement) = (group, check)
        return write
    }

    /// The empty list under which a server may vote alone, until a replica synchronizes with it.
    func emptyWitnessList(of node: Int, _ facts: ServerFacts) -> WitnessList? {
        guard let record = nodes[node].writtenRecord, record.acknowledgesVotes, let group = record.group,
            facts.replication.onlineAddresses.isEmpty
        else { return nil }
        if group.isOnlyReplica(facts) { return WitnessList(of: facts, []) }
        return group.history == facts.replication.history && group.witnesses?.members == [] ? group.witnesses : nil
    }
}
