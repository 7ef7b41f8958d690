// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport

/// The releases of a batch of leases, decided by one round.
///
/// It counts only deletions that woke no waiter: any other answer gives each member a `ReleaseExchange` with a copy of the round.
final class JointRelease: JointRound {
    private let keeper: LeaseKeeper
    private var round: ReleaseRound
    /// By their index in the batch; nil for those that are decided separately.
    private var members: [HeldLease?] = []

    init(asking nodes: NodeSet, keeper: LeaseKeeper) {
        self.keeper = keeper
        round = ReleaseRound(quorum: keeper.context.quorum, asked: nodes)
    }

    func add(_ lease: HeldLease, to batch: BatchExchange<Release>) {
        lease.footprint.isClosed = true
        keeper.context.throttle.sent(cost: 1, to: batch.nodes)
        let index: Int = batch.add(lease.lock.firstName, lease.ownerToken)
        if index == 1 { members.reserveCapacity(Batch<Release>.capacity) }
        while members.count < index { members.append(nil) }
        members.append(lease)
    }

    func count(_ answer: RESPValue, from node: Int) -> Bool {
        guard answer == .integer(1) else { return false }
        var next: ReleaseRound = round
        let decision: ReleaseRound.Decision? = next.answered(.deleted, by: node)
        guard decision == nil || decision == .released(wasHeld: true) else { return false }
        round = next
        guard let result = decision.map({ ReleaseResult(decision: $0) }) else { return true }
        for case let lease? in members { keeper.finishRelease(of: lease, result) }
        return true
    }

    func separate(_ index: Int) -> any ReplyReceiver {
        guard let lease = members[index].take() else { preconditionFailure("a member is separated only once") }
        let footprint: Footprint = lease.footprint
        let order: ReleaseOrder = ReleaseOrder(lock: footprint.lock, tokens: footprint.tokens, timing: footprint.timing)
        let finish: Releaser.Completion = { [keeper] in keeper.finishRelease(of: lease, $0) }
        return ReleaseExchange(
            order,
            round: round,
            releaser: keeper.releaser,
            completion: round.decision == nil ? finish : nil
        )
    }
}

extension LeaseKeeper {
    /// Adds a lease to the open batch of releases; returns false if it needs a round of its own.
    func releaseJointly(_ lease: HeldLease) -> Bool {
        let asked: NodeSet = lease.footprint.nodesWithKey
        guard case .exclusive(let name) = lease.lock, lease.keptUntil == nil, lease.footprint.takenBack.isEmpty,
            !context.isShuttingDown, !asked.isEmpty, asked.subtracting(nodes.sender.connectedNodes).isEmpty
        else { return false }
        if let (round, batch) = openRelease, batch.hasRoom, batch.nodes == asked, !nodes.sender.hasOpenAcquire(of: name)
        {
            round.add(lease, to: batch)
            return true
        }
        let template: Release = Release(
            keys: context.profile.keys(of: lease.lock),
            ownerToken: .placeholder,
            turnMilliseconds: context.turnMilliseconds
        )
        let batch: BatchExchange<Release> = nodes.sender.batch(for: template, to: asked)
        let round: JointRelease =
            batch.round.flatMap { $0 as? JointRelease } ?? JointRelease(asking: asked, keeper: self)
        (batch.round, openRelease) = (round, (round, batch))
        round.add(lease, to: batch)
        return true
    }
}
