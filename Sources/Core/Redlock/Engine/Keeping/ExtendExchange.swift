// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport
import Synchronization

/// Sends one round of a lease extension to the nodes, and counts their responses.
final class ExtendExchange: RoundReceiver {
    /// Receives the decision and, unless the lock was extended, a description of each node's result.
    typealias Completion = (ExtendRound.Decision, [Int: String]) -> Void

    private static let maximumExcessTTLMilliseconds: Int64 = 86_400_000

    private let command: Extend
    private let timing: LeaseTiming
    /// The lease to extend; nil if the caller has only the owner token.
    private var lease: HeldLease?
    private let nodes: NodeAccess
    private var round: ExtendRound
    /// The owner token that each node is assumed to have, used if there is no lease.
    private var assumedTokens: NodeTokens
    private var problems: [Int: String] = [:]
    private var retriesLeft: Int = 2
    private var completion: Completion?
    private var context: EngineContext { nodes.context }
    private var tokens: NodeTokens { lease?.placement.tokens ?? assumedTokens }

    var pendingRound: PendingRound? {
        round.pending(
            lossDeadline: lease?.lossDeadline,
            isRetry: lease?.state.withLock { !$0.problems.isEmpty } == true
        )
    }

    /// Creates an extension for a lock that is identified by its owner token.
    init(
        of lock: LockKind,
        ownerToken: OwnerToken,
        timing: LeaseTiming,
        validUntil: Instant? = nil,
        nodes: NodeAccess,
        completion: @escaping Completion
    ) {
        self.timing = timing
        self.nodes = nodes
        self.completion = completion
        assumedTokens = NodeTokens(ownerToken)
        let context = nodes.context
        command = Extend(
            keys: context.profile.keys(of: lock),
            ownerToken: ownerToken,
            ttlMilliseconds: timing.ttlMilliseconds
        )
        round = ExtendRound(quorum: context.quorum, timing: timing, start: context.now, validUntil: validUntil)
    }

    /// Creates an extension for a lease of this client.
    convenience init(of lease: HeldLease, timing: LeaseTiming, nodes: NodeAccess, completion: @escaping Completion) {
        self.init(
            of: lease.lock,
            ownerToken: lease.ownerToken,
            timing: timing,
            validUntil: lease.validUntil,
            nodes: nodes,
            completion: completion
        )
        self.lease = lease
        lease.placement.extensionSent(timing, at: round.start)
    }

    /// Sends the extension to the eligible nodes, and counts the other nodes as unknown.
    ///
    /// Nodes whose vote was rolled back are sent the spare token, which they have only after a repair.
    func send() {
        nodes.voters.inspectOverdueNodes()
        let asked = nodes.voters.extendingNodes
        nodes.renewSlotCount(of: command.keys.lock, on: asked)
        if let lease { nodes.renewHolderToken(of: lease, on: asked) }
        tokens.forEachToken(asked) { nodes.send(command(under: $0), to: $1, receiver: self) }
        for node in context.allNodes.subtracting(asked) {
            problems[node] = nodes.voters.problem(of: node)
            count(.unknown, by: node)
        }
    }

    private func command(under ownerToken: OwnerToken) -> NodeCommand {
        var command = command
        command.obeysStopRequest = lease?.state.withLock(\.canStop) ?? true
        command.ownerToken = ownerToken
        return .extend(command)
    }

    /// Returns nil once the lease has ended, so that no extension follows its release.
    func commandToResend(to node: Int) -> NodeCommand? {
        lease?.isTracked == false ? nil : command(under: tokens[node])
    }

    func received(_ reply: RESPValue, from node: Int) {
        switch reply {
        case .integer(-3 ... -2)
        where lease == nil && context.profile.isStandard && assumedTokens.switchToSpare(on: node):
            nodes.send(command(under: tokens[node]), to: [node], receiver: self)
        case .integer(-2):
            problems[node] = "does not have the lock"
            lease?.holderTokenLost(on: node)
            count(.missing, by: node)
            repairIfExtended(node)
        case .integer(-3):
            problems[node] = "another owner has the lock"
            count(.heldByOther, by: node)
        case .bulkString(let text):
            let request: StopRequest = StopRequest(text: String(decoding: text, as: UTF8.self))
            lease?.state.withLock { $0.stopRequest = request }
            problems[node] = request.description
            count(.heldByOther, by: node)
        case .integer(let remainingMilliseconds):
            if let deviation = deviation(at: node, remainingMilliseconds: remainingMilliseconds) {
                problems[node] = "its clock jumped"
                nodes.voters.clockDeviated(deviation, at: node)
                return count(.unknown, by: node)
            }
            guard nodes.voters.countsExtension(of: node) else {
                problems[node] = nodes.voters.problem(of: node)
                return count(.unknown, by: node)
            }
            lease?.recordExtension(at: node, start: round.start, timing: timing)
            guard round.quorum == context.quorum else {
                problems[node] = "the set has changed"
                return count(.unknown, by: node)
            }
            let demand: LeaseRequirement = lease?.terms.requirement ?? .unrenewed
            guard let end = nodes.voters.leaseEnd(on: node, for: demand, isGrant: false) else {
                problems[node] = nodes.voters.leaseLimitProblem(of: node)
                return count(.unknown, by: node)
            }
            round.limit(to: end)
            count(.stillHeld, by: node)
        default:
            problems[node] = reply.problem
            if context.profile.isStandard { nodes.voters.inspect(node) }
            count(.unknown, by: node)
        }
    }

    func failed(_ failure: NodeFailure, at node: Int) {
        problems[node] = failure.message
        count(.unknown, by: node)
    }

    private func count(_ answer: ExtendRound.Response, by node: Int) {
        guard let decision = round.responded(answer, by: node, at: context.now) else { return }
        let completion = completion.take()
        if decision == .inconclusive, let completion, retryForNewMembers(completion) { return }
        guard case .extended = decision else {
            completion?(decision, outcomes)
            return
        }
        completion?(decision, [:])
        for missing in round.missing { repair(missing) }
    }

    /// A description of each node's result, for error reports.
    private var outcomes: [Int: String] {
        var outcomes = problems
        for node in context.allNodes where outcomes[node] == nil {
            outcomes[node] = round.awaited.contains(node) ? "did not respond yet" : "has the lock"
        }
        return outcomes
    }

    // MARK: Clocks

    /// Returns the node's clock deviation if the key's remaining TTL is outside the expected range.
    private func deviation(at node: Int, remainingMilliseconds: Int64) -> ClockDeviation? {
        // An ended lease is no evidence, because this client's own clock may have ended it.
        guard context.profile.isStandard, remainingMilliseconds >= 0, lease?.isTracked == true,
            let lease, !nodes.voters.wasServerReplaced(on: node, since: lease.lastExtension(at: node).start)
        else { return nil }
        let bounds: ClosedRange<Int64> = lease.expectedTTLNanoseconds(at: node, now: context.now)
        // Another program may have set any TTL. Capping the excess at one day still shows a deviation.
        let found =
            min(remainingMilliseconds, Self.maximumExcessTTLMilliseconds + bounds.upperBound / 1_000_000) * 1_000_000
        // Redis rounds TTLs to whole milliseconds.
        let tolerance = timing.driftNanoseconds + 1_000_000
        guard found < bounds.lowerBound - tolerance || found > bounds.upperBound + tolerance else { return nil }
        return ClockDeviation(
            range: bounds.lowerBound - found - tolerance...bounds.upperBound - found + tolerance
        )
    }

    // MARK: Repair

    /// Copies the lease to the new members during a change of the node set, and returns whether it started a retry.
    private func retryForNewMembers(_ completion: @escaping Completion) -> Bool {
        let mayCopy: Bool = round.isConfirmedByMembers && !round.missing.isEmpty
        guard retriesLeft > 0, lease?.isTracked != false, mayCopy || round.quorum != context.quorum else {
            return false
        }
        for node in round.missing where mayCopy {
            if let lease {
                RepairExchange.repair(lease, on: node, timing: timing, nodes: nodes, form: .whole)
            } else {
                let copy: Repair = Repair(
                    keys: command.keys,
                    ownerToken: command.ownerToken,
                    ttlMilliseconds: timing.ttlMilliseconds,
                    blockEnd: 0,
                    slotCountTTLMilliseconds: context.configuration.slotCountTTLMilliseconds
                )
                nodes.sender.send(
                    .repair(copy),
                    to: [node],
                    receiver: ReplyCollector(replyCount: 1) { _ in },
                    form: .whole
                )
            }
        }
        let next: ExtendExchange =
            lease.map { ExtendExchange(of: $0, timing: timing, nodes: nodes, completion: completion) }
            ?? ExtendExchange(
                of: command.keys.lock,
                ownerToken: command.ownerToken,
                timing: timing,
                nodes: nodes,
                completion: completion
            )
        next.retriesLeft = retriesLeft - 1
        next.send()
        return true
    }

    private func repairIfExtended(_ node: Int) {
        if case .extended = round.decision { repair(node) }
    }

    private func repair(_ node: Int) {
        if let lease { RepairExchange.repair(lease, on: node, timing: timing, nodes: nodes) }
    }
}
