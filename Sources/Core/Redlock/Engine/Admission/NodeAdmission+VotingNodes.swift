// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// Connects the other parts of the engine to the state machine.
extension NodeAdmission: VotingNodes, VoteAuditing {
    var votingNodes: NodeSet { machine.votes.granting }
    var extendingNodes: NodeSet { machine.votes.extending }
    var durableNodes: NodeSet { machine.votes.durable }
    var checkedNodes: NodeSet { machine.votes.checked }
    var acknowledgedNodes: NodeSet { machine.votes.acknowledged }
    var recordIDs: [RecordID] { machine.votes.recordIDs }
    var untriedNodes: NodeSet { machine.untriedNodes }
    var enrolsNodes: Bool { machine.enrolsNodes }
    var isQuorumNear: Bool { machine.isQuorumImminent }

    var quorumOutlook: WaitStateMachine.QuorumOutlook {
        machine.outlook(unfit: evictions.persistentlyEvictingNodes) { node in
            context.environment.failure(of: node).map { (needsOperator($0, of: node), $0.kind == .unreachable) }
        }
    }

    /// Returns whether a connection failure will last; credentials that have worked and can be reloaded may be rotating.
    func needsOperator(_ failure: NodeFailure, of node: Int) -> Bool {
        failure.isPermanent
            && !(machine.hadQuorum && context.environment.endpoint(of: node)?.mayBeRotating(failure) == true)
    }

    func reportQuarantineWait() {
        guard quorumOutlook == .recoveryScheduled else { return }
        let waits: [(milliseconds: Int64, node: Int)] = context.allNodes.subtracting(votingNodes)
            .filter { machine.nodes[$0].state.isTemporary }.map { (waitMilliseconds(of: $0), $0) }.sorted(by: <)
        var voters: NodeSet = votingNodes
        for (milliseconds, node) in waits {
            voters.insert(node)
            guard context.quorum.isReached(by: voters) else { continue }
            guard milliseconds > 0 else { return }
            let end: UnixTime = UnixTime(milliseconds: context.environment.wallMicroseconds / 1_000 + milliseconds)
            return context.reporter.waitsForQuarantine(of: node, until: end, because: problem(of: node))
        }
    }

    var nodeTime: (microseconds: Int64, spreadMicroseconds: Int64)? {
        let now: Instant = context.now
        let voting: NodeSet = votingNodes
        var times: [Int64] = voting.compactMap {
            machine.clocks.isSuspected($0) ? nil : machine.clocks.microseconds(of: $0, at: now)
        }
        if times.count > 1 { times.sort() }
        return times.isEmpty ? nil : (times[times.count / 2], times[times.count - 1] - times[0])
    }

    func microseconds(of node: Int) -> Int64? { machine.clocks.microseconds(of: node, at: context.now) }
    func countsVote(of node: Int, under record: RecordID) -> Bool { machine.countsVote(of: node, under: record) }
    func countsExtension(of node: Int) -> Bool { machine.countsExtension(of: node) }
    func wasServerReplaced(on node: Int, since instant: Instant) -> Bool {
        machine.nodes[node].serverReplacedAt.map { $0 > instant } ?? false
    }

    func voteChecks(of node: Int) -> [VoteCheck] { machine.nodes[node].voteChecks }
    func acknowledgement(of node: Int) -> AcknowledgementCheck? { machine.nodes[node].acknowledgement }
    func canHaveLocks(_ node: Int) -> Bool {
        unsupportedServerRefusal(of: node) == nil && context.quorum.voters.contains(node)
    }

    /// Returns the node's refusal if its server is of a type that cannot store locks, or else nil.
    func unsupportedServerRefusal(of node: Int) -> Refusal? {
        if case .refused(let refusal) = machine.nodes[node].state, refusal.isUnsupportedServer { refusal } else { nil }
    }

    func inspect(_ node: Int) { handle(.inspectionWanted(node, discardsPending: false)) }
    func inspectOverdueNodes() { handle(.extensionDue) }
    func voteCheckFailed(at node: Int) { handle(.voteCheckFailed(node)) }
    func clockDeviated(_ deviation: ClockDeviation, at node: Int) { handle(.clockDeviated(node, deviation)) }
    func clockRead(_ sample: ClockSample, at node: Int) -> Bool {
        !handle(.clockRead(node, sample)).contains(.voidVotes)
    }

    /// Returns whether the node accepts several names in one `CONFIG GET`.
    ///
    /// Redis 7.0 added both that and the rewrite count in `INFO`.
    func acceptsSeveralSettings(_ node: Int) -> Bool { machine.nodes[node].report?.facts.rewriteCount != nil }

    func persistenceCommand(for nodes: NodeSet) -> [String] {
        nodes.allSatisfy(acceptsSeveralSettings)
            ? NodeInspection.exactPersistenceCommand : NodeInspection.persistenceCommand
    }

    func persistenceRead(_ reply: RESPValue, at node: Int) {
        var facts = ServerFacts()
        NodeInspection.readPersistence(reply, into: &facts)
        if facts.isKnownVolatile { handle(.foundVolatile(node)) }
    }
}
