// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// One look at a lock on every node.
final class ReadExchange: ScriptReplyReceiver {
    private struct Reading {
        let value: [UInt8]
        let remainingMilliseconds: Int64?

        /// The same for an owner token and its spare token: together they make a quorum, as they do for the holder.
        let owner: [UInt8]

        init(value: [UInt8], remainingMilliseconds: Int64?) {
            self.value = value
            self.remainingMilliseconds = remainingMilliseconds
            let spare = OwnerToken.spare(of: value)
            owner = spare.lexicographicallyPrecedes(value) ? spare : value
        }
    }

    /// The bucket of the lock on each node.
    private var lastTokens: [Int: FencingToken] = [:]
    private var holderTokens: [Int: FencingToken] = [:]
    /// How many clients wait on the node that knows of most.
    private var waitingClients: Int?

    private let lock: LockKind
    private let access: NodeAccess
    private var context: EngineContext { access.context }
    private var readings: [Int: Reading] = [:]
    /// The readers that each node reports: owner tokens and remaining lives.
    private var shares: [Int: [Reading]] = [:]
    private var problems: [Int: String] = [:]
    /// The nodes that have something else in place of the lock.
    private var foreign: NodeSet = []
    private var open: NodeSet
    /// Why nodes denied the script, before they were asked in the read-only form.
    private var denials: [Int: RESPValue] = [:]
    private var nodesWithBadCounter: NodeSet = []
    private var timer: (any LoopTimer)?
    private var completion: ((LockStatus) -> Void)?

    init(_ lock: LockKind, nodes: NodeAccess, completion: @escaping (LockStatus) -> Void) {
        self.lock = lock
        self.access = nodes
        self.open = nodes.context.allNodes
        self.completion = completion
    }

    private var command: NodeCommand { .read(context.profile.keys(of: lock)) }

    func send(within nanoseconds: Int64) {
        timer = context.schedule(inNanoseconds: nanoseconds) { [weak self] in self?.complete() }
        let asked = access.nodesWithLocks
        access.send(command, to: asked, receiver: self)
        for node in context.allNodes.subtracting(asked) { failed(access.electorate.problem(of: node), at: node) }
    }

    func commandToResend(to node: Int) -> NodeCommand? { command }

    func received(_ reply: RESPValue, from node: Int) {
        if reply.isDenied, denials[node] == nil {
            denials[node] = reply
            return access.sender.send(
                .readOnly(context.profile.keys(of: lock)),
                to: [node],
                receiver: self,
                form: .whole
            )
        }
        if reply.isOfWrongType {
            foreign.insert(node)
            return settle(node)
        }
        guard case .array(let elements) = reply, elements.count == 6, let milliseconds = elements[1].integer else {
            return failed(access.problem(denials[node] ?? reply, of: node), at: node)
        }
        holderTokens[node] = elements[5].integer.map(FencingToken.init)
        if let counter = elements[2].integer {
            lastTokens[node] = FencingToken(rawValue: counter)
        } else if elements[2] != .null {
            nodesWithBadCounter.insert(node)
        }
        if let waiting = elements[3].integer { waitingClients = max(waitingClients ?? 0, Int(waiting)) }
        if case .bulkString(let value) = elements[0] {
            readings[node] = Reading(value: value, remainingMilliseconds: milliseconds < 0 ? nil : milliseconds)
        }
        noteShares(elements[4].array ?? [], at: node)
        settle(node)
    }

    /// Each owner token before its life.
    private func noteShares(_ elements: [RESPValue], at node: Int) {
        for place in stride(from: 0, to: elements.count - 1, by: 2) {
            guard case .bulkString(let value) = elements[place] else { continue }
            shares[node, default: []].append(
                // A share without an end, or with an end beyond all numbers, was written by another program.
                Reading(value: value, remainingMilliseconds: elements[place + 1].integer.flatMap { $0 < 0 ? nil : $0 })
            )
        }
    }

    func failed(_ failure: NodeFailure, at node: Int) {
        failed(failure.message, at: node)
    }

    private func failed(_ problem: String, at node: Int) {
        problems[node] = problem
        settle(node)
    }

    private func settle(_ node: Int) {
        open.remove(node)
        if open.isEmpty { complete() }
    }

    private func complete() {
        guard let completion else { return }
        self.completion = nil
        timer?.cancel()
        completion(status())
    }

    // MARK: The picture

    private func status() -> LockStatus {
        for node in open { problems[node] = "no response in time" }
        var ownerNumbers: [[UInt8]: Int] = [:]
        var nodes: [LockStatus.Node] = []
        for node in context.nodeNames.indices {
            let state: LockStatus.NodeState
            if let reading = readings[node] {
                let number = ownerNumbers[reading.owner] ?? ownerNumbers.count + 1
                ownerNumbers[reading.owner] = number
                state = .held(Self.holder(reading.value, reading.remainingMilliseconds), ownerNumber: number)
            } else if foreign.contains(node) {
                state = .notALock
            } else if let problem = problems[node] {
                state = .unavailable(reason: problem.printable())
            } else if let shares = shares[node] {
                state = .shared(holderCount: shares.count)
            } else {
                state = .free
            }
            nodes.append(LockStatus.Node(name: context.nodeNames[node], state: state))
        }
        let owner = ownersOfQuorum(readings.values.map { [$0] }).first
        let holdingNodes = readings.filter { $0.value.owner == owner?.value }.keys
        let counters = holdingNodes.compactMap { holderTokens[$0] }
        // A quorum has confirmed the grant. A node that voted after that may count higher.
        let confirmed = counters.first { counter in counters.count { $0 == counter } >= context.quorum.votesNeeded }
        return LockStatus(
            resource: lock.resource,
            slot: lock.slotNumber,
            nodes: nodes,
            holder: owner.map(Self.holder),
            sharers: ownersOfQuorum(Array(shares.values)).map(Self.holder),
            lastFencingToken: lastTokens.values.max(),
            holderFencingToken: confirmed ?? counters.max(),
            waitingClients: waitingClients,
            ownerTokens: Self.ownerTokens(readings.values),
            sharerTokens: Self.ownerTokens(shares.values.joined()),
            ownerMarks: ownerNumbers.sorted { $0.value < $1.value }.map(\.key.hashValue),
            isQuorumReachable: !context.quorum.settled.isBlocked(by: NodeSet(problems.keys)),
            counterProblem: nodesWithBadCounter.count > context.quorum.nodesThatMayFail
                ? context.profile.foreignTokensProblem : nil
        )
    }

    /// The owners that a quorum shows; one holds as long as a quorum does, so the Q-th longest life counts.
    private func ownersOfQuorum(_ readingsOfNodes: [[Reading]]) -> [Reading] {
        let votesNeeded = context.quorum.votesNeeded
        // A node may have a share under both tokens of its owner, and counts once.
        let readings = readingsOfNodes.flatMap { Dictionary(grouping: $0, by: \.owner).values.map { $0[0] } }
        let groups = Dictionary(grouping: readings, by: \.owner).filter { $0.value.count >= votesNeeded }
        return groups.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { value, group in
            let lives = group.compactMap(\.remainingMilliseconds).sorted(by: >)
            return Reading(
                value: value,
                remainingMilliseconds: lives.count >= votesNeeded ? lives[votesNeeded - 1] : nil
            )
        }
    }

    /// Each once, in an order that is the same for every look.
    private static func ownerTokens(_ readings: some Sequence<Reading>) -> [OwnerToken] {
        Set(readings.map(\.value)).sorted { $0.lexicographicallyPrecedes($1) }.compactMap {
            String(validating: $0, as: UTF8.self).flatMap(OwnerToken.init(secretText:))
        }
    }

    private static func holder(_ reading: Reading) -> LockStatus.Holder {
        holder(reading.value, reading.remainingMilliseconds)
    }

    private static func holder(_ value: [UInt8], _ milliseconds: Int64?) -> LockStatus.Holder {
        LockStatus.Holder(
            ownerToken: String(decoding: value, as: UTF8.self),
            remaining: milliseconds.map { .milliseconds($0) }
        )
    }
}
