// SPDX-License-Identifier: Apache-2.0

import LockCore

/// The view of node admission that acquires, extensions and releases use to decide whose votes count.
protocol VotingNodes: AnyObject {
    /// The nodes whose votes on a grant count.
    var votingNodes: NodeSet { get }
    /// The nodes whose votes on an extension count.
    var extendingNodes: NodeSet { get }
    /// The nodes that have neither responded nor failed yet.
    var untriedNodes: NodeSet { get }
    /// The nodes whose votes may be valid for less than the TTL.
    var leaseLimitedNodes: NodeSet { get }
    /// The IDs of the admitted records, indexed by node.
    var recordIDs: [RecordID] { get }

    /// Whether a quorum may be available shortly, because first connections or enrolments are in progress.
    var isQuorumNear: Bool { get }
    /// The prospect that waiting will produce a quorum.
    var quorumOutlook: WaitStateMachine.QuorumOutlook { get }

    /// The median of the clocks of the nodes with a vote, and their spread; nil without any.
    var nodeTime: (microseconds: Int64, spreadMicroseconds: Int64)? { get }

    /// Returns whether a vote that a node cast under the record counts, given all that was observed since the request.
    func countsVote(of node: Int, under record: RecordID) -> Bool
    /// Returns whether a node's reply to an extension counts, given all that was observed since the request.
    func countsExtension(of node: Int) -> Bool
    /// Returns the latest lease end that the vote being delivered allows, or nil if it does not count for this lease.
    func leaseEnd(on node: Int, for demand: LeaseRequirement, isGrant: Bool) -> Instant?
    /// Returns the reason why `leaseEnd` has rejected the vote being delivered.
    func leaseLimitProblem(of node: Int) -> String
    /// Returns whether another server has taken over the node since the instant, and may lack recent extensions.
    func wasServerReplaced(on node: Int, since instant: Instant) -> Bool
    /// Returns why a node has no vote: it is disconnected, is not admitted, or responded too late.
    func problem(of node: Int) -> String
    /// Returns whether a node can store locks; a Sentinel has no keys, and a cluster node rejects most keys.
    func canHaveLocks(_ node: Int) -> Bool

    /// Reports that a call waits for a quorum; does nothing unless a quarantine is the cause.
    func reportQuarantineWait()
    /// Inspects a node again, after a reply that suggests that its state has changed.
    func inspect(_ node: Int)
    /// Inspects the nodes whose records were not read recently, ahead of the next command.
    func inspectOverdueNodes()
    /// Reports a deviation of a node's clock that was inferred from a key's remaining TTL.
    func clockDeviated(_ deviation: ClockDeviation, at node: Int)
}

extension VotingNodes {
    /// The median of the nodes' clocks, which is about the same for all clients, whatever the order of their lists.
    var medianMicroseconds: Int64? { nodeTime?.microseconds }

    /// Returns why each of the nodes has no vote.
    func problems(of nodes: NodeSet) -> [Int: String] {
        Dictionary(uniqueKeysWithValues: nodes.map { ($0, problem(of: $0)) })
    }
}
