// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

/// Renews the leases of a client, and detects and reports their loss.
///
/// It does not rely on exact timers. While it has leases, it checks the continuous clock at least every 100 ms, because
/// timers pause while the machine sleeps, but leases continue to expire.
final class LeaseKeeper {
    private static let maximumTickNanoseconds: Int64 = 100_000_000

    private let context: EngineContext
    private let nodes: NodeAccess
    private let unfinished: UnfinishedWork
    /// Called after a lease has been lost; nil once the engine has stopped, which breaks the reference cycle.
    var onLeaseLost: ((HeldLease) -> Void)?
    private var recovery: LeaseRecovery = LeaseRecovery()
    private var leases = LeaseHeap()
    private var timer: (handle: any LoopTimer, due: Instant)?
    /// The random offset of the time grid to which this client aligns its renewals.
    private let gridOffsetNanoseconds: Int64

    init(nodes: NodeAccess, unfinished: UnfinishedWork) {
        self.nodes = nodes
        self.unfinished = unfinished
        context = nodes.context
        gridOffsetNanoseconds = Int64(context.environment.randomBits() >> 2)
    }

    var count: Int { leases.count }
    /// Whether any lease protects work, as opposed to advertising its holder.
    var protectsWork: Bool { leases.elements.contains { !$0.terms.isAdvertisement } }
    var all: [HeldLease] { leases.elements }

    /// Starts tracking a lease that was granted or handed over.
    func track(_ lease: HeldLease, for operation: AcquireOperation, at now: Instant) {
        let began: Instant = max(lease.placement.start, lease.terms.timing.start(ofValidUntil: lease.validUntil))
        lease.scheduleRenewal(at: lease.isRenewed ? renewalInstant(lease, from: began) : .never)
        leases.insert(lease)
        unfinished.leaseCountChanged(to: count)
        setTimer(at: now)
        if lease.hasBody { unfinished.bodyBegan() }
        context.reporter.granted(lease, waitedNanoseconds: operation.startTime.nanoseconds(until: now))
        if lease.terms.recordedGrantCount > 0 { GrantRecord.write(of: lease, to: nodes) }
    }

    /// Stops tracking a lease that was released, lost or given away.
    func remove(_ lease: HeldLease) {
        lease.stopRenewing()
        leases.remove(lease)
        unfinished.leaseCountChanged(to: count)
    }

    /// Stops renewing a lease that its holder dropped without releasing it, so that it expires with its TTL.
    func stopRenewing(_ lease: HeldLease) {
        guard lease.isRenewed, lease.isTracked else { return }
        lease.stopRenewing()
        scheduleRenewal(lease, at: .never)
        context.reporter.droppedWithoutRelease(lease)
    }

    // MARK: Loss

    /// Ends a lease that its holder still relies on; the loss is permanent.
    func markLost(_ lease: HeldLease, _ reason: LossReason) {
        guard lease.isTracked else { return }
        lease.state.withLock { $0.loss = reason }
        lease.canceller?.cancel()
        remove(lease)
        lease.callEndHandlers()
        context.reporter.lost(lease, reason)
        onLeaseLost?(lease)
    }

    func markAllLost(_ reason: LossReason) {
        for lease in all { markLost(lease, reason) }
        unfinished.notifyIfIdle()
    }

    // MARK: Ticks

    private func setTimer(at now: Instant) {
        guard let due = leases.first?.nextDue else { return }
        let interval: Int64 = min(Self.maximumTickNanoseconds, recovery.urgentReconnectNanoseconds(at: now) ?? .max)
        let next = min(due, now.advanced(byNanoseconds: interval))
        if let due = timer?.due, due <= next { return }
        timer?.handle.cancel()
        timer = (context.environment.schedule(at: next) { [self] in tick() }, next)
    }

    private func tick() {
        timer = nil
        context.inbox.drain()
        let now = context.now
        if count > 0 { nodes.reconnect(urgentInterval: recovery.urgentReconnectNanoseconds(at: now)) }
        renewEarlyIfDue(at: now)
        var renewsWithoutBody: Bool = false
        while let lease = leases.first, lease.nextDue <= now {
            if now >= lease.lossDeadline {
                markLost(lease, lease.expiryReason)
            } else if lease.nextRenewal > now {
                // An extension has postponed the loss deadline, so the lease is not due yet.
                scheduleRenewal(lease, at: lease.nextRenewal)
            } else {
                // While the renewal is queued in the throttle, only the loss deadline is monitored.
                scheduleRenewal(lease, at: .never)
                context.throttle.renew(by: lease.renewalDeadline) { [self] in renew(lease) }
                renewsWithoutBody = renewsWithoutBody || !lease.hasBody
            }
        }
        if renewsWithoutBody { context.crossedLeases.check(at: now) }
        setTimer(at: context.now)
        unfinished.notifyIfIdle()
    }

    // MARK: Renewal

    func connectionFailed(to node: Int, isReplyTimeout: Bool) {
        recovery.connectionFailed(to: node, isReplyTimeout: isReplyTimeout)
    }

    func votesChanged() {
        let now: Instant = context.now
        let present: NodeSet = nodes.voters.extendingNodes.union(nodes.voters.untriedNodes)
        recovery.absentNodesChanged(to: context.allNodes.subtracting(present), at: now)
        renewEarlyIfDue(at: now)
        setTimer(at: now)
    }

    private func renewEarlyIfDue(at now: Instant) {
        guard recovery.takeEarlyRenewal(leaseCount: count, at: now) else { return }
        for lease in all where lease.nextRenewal != .never { scheduleRenewal(lease, at: now) }
    }

    private func scheduleRenewal(_ lease: HeldLease, at instant: Instant) {
        lease.scheduleRenewal(at: instant)
        leases.update(lease)
    }

    /// Returns the time of the next renewal, normally a third of the TTL after the last grant or extension began.
    ///
    /// The time is rounded down to a grid, so that many renewals share a write. Each client's grid has a random offset,
    /// so that clients that started together do not renew together.
    private func renewalInstant(_ lease: HeldLease, from start: Instant) -> Instant {
        // A lease that is valid until the end of its maximum hold needs no renewal.
        guard lease.validUntil < lease.maximumHoldEnd else { return .never }
        if recovery.missedNode(roundStart: start) { return context.now }
        let third = lease.terms.timing.ttlNanoseconds / 3
        let spacing = third / 16
        let interval: Int64 = lease.terms.isAdvertisement ? 2 * third : third
        let instant: Instant = start.advanced(byNanoseconds: interval)
        // A replicated node may limit the validity to less than the TTL. The renewal then keeps its usual distance from
        // the expiry, so that the lease survives an equally long outage. At least half of the remaining time is left
        // for retries.
        if lease.validUntil < lease.terms.timing.validUntil(start: start) {
            let now: Instant = context.now
            let usual: Instant = lease.terms.timing.start(ofValidUntil: lease.validUntil).advanced(
                byNanoseconds: interval
            )
            let next: Instant =
                usual > now ? usual : now.advanced(byNanoseconds: lease.terms.timing.ttlNanoseconds / 20)
            return min(next, now.advanced(byNanoseconds: now.nanoseconds(until: lease.lossDeadline) / 2))
        }
        let offset = (instant.nanoseconds - gridOffsetNanoseconds % spacing) % spacing
        return instant.advanced(byNanoseconds: -(offset < 0 ? offset + spacing : offset))
    }

    private func renew(_ lease: HeldLease) {
        guard lease.isRenewed else { return }
        guard !lease.isExtending, lease.terms.stallMonitor?.permitsRenewal(of: lease.resource) != false else {
            return scheduleRenewal(
                lease,
                at: context.now.advanced(byNanoseconds: lease.terms.timing.ttlNanoseconds / 20)
            )
        }
        let start = context.now
        let deadline = lease.lossDeadline
        extend(lease, timing: lease.terms.timing) { [self] decision, _ in
            if lease.isRenewed {
                switch decision {
                case .extended:
                    recovery.renewalSucceeded(previousDeadline: deadline)
                    scheduleRenewal(lease, at: renewalInstant(lease, from: start))
                case .inconclusive:
                    let retry: Instant = recovery.renewalFailed(
                        lossDeadline: lease.lossDeadline,
                        ttlNanoseconds: lease.terms.timing.ttlNanoseconds,
                        at: context.now
                    )
                    scheduleRenewal(lease, at: recovery.missedNode(roundStart: start) ? context.now : retry)
                case .lost, .tooLate: break
                }
            }
            setTimer(at: context.now)
        }
    }

    // MARK: Extension

    /// Extends a lease at the request of its holder, with the priority of a renewal.
    func requestExtension(of lease: HeldLease, timing: LeaseTiming, completion: @escaping ExtendExchange.Completion) {
        context.throttle.renew(by: lease.renewalDeadline) { [self] in
            extend(lease, timing: timing, completion: completion)
        }
    }

    /// Runs one extension round, and marks the lease as lost if a quorum cannot hold it.
    private func extend(_ lease: HeldLease, timing: LeaseTiming, completion: @escaping ExtendExchange.Completion) {
        guard lease.isTracked, context.now < lease.validUntil else { return completion(.tooLate, [:]) }
        lease.extensionBegan()
        ExtendExchange(of: lease, timing: timing, nodes: nodes) { [self, start = context.now] decision, problems in
            lease.extensionEnded(decision, start: start)
            completion(applyDecision(decision, problems, of: lease), problems)
            unfinished.notifyIfIdle()
        }.send()
    }

    /// Applies the decision of a round to the lease, and returns the decision to report to the holder.
    private func applyDecision(
        _ decision: ExtendRound.Decision,
        _ problems: [Int: String],
        of lease: HeldLease
    ) -> ExtendRound.Decision {
        guard lease.isTracked else { return .tooLate }
        switch decision {
        case .extended(let extended):
            let capped = min(extended, lease.maximumHoldEnd)
            lease.state.withLock { state in
                state.validUntil = max(state.validUntil, capped)
                state.problems = []
            }
            context.reporter.extended(lease)
            return .extended(validUntil: capped)
        case .lost:
            lease.state.withLock { [report = context.report(problems)] in $0.problems = report }
            markLost(lease, .takenAway)
        case .tooLate:
            // Another extension may have succeeded meanwhile.
            guard context.now >= lease.validUntil else { return .inconclusive }
            markLost(lease, lease.expiryReason)
        case .inconclusive:
            let report = context.report(problems)
            lease.state.withLock { $0.problems = report }
            context.reporter.notExtendedYet(lease, report)
        }
        return decision
    }
}
