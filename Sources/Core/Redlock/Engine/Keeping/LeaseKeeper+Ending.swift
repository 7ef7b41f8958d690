// SPDX-License-Identifier: Apache-2.0

import DequeModule
import LockCore
import Synchronization

/// How leases end: released, handed over, given away, or lost.
extension LeaseKeeper {
    /// Ends a lease: hands it over to a task that waits, takes its owner token out of the nodes, or has them keep it for
    /// the rest of its minimum hold.
    ///
    /// - Parameters:
    ///   - heir: the client that is to have the lock next, if it waits; then the lock is not handed over.
    ///   - caller: goes on when the lease tells what came of it.
    func release(
        _ lease: HeldLease,
        heir: ClientIdentifier? = nil,
        endsBody: Bool = false,
        resuming caller: UnsafeContinuation<Void, Never>?
    ) {
        let now = context.now
        if endsBody { unfinished.bodyCount -= 1 }
        if heir == nil, let line = lease.line, line.holder === lease, let next = line.waiters.first,
            let successor = lease.handOver(to: next, now: now)
        {
            context.reporter.released(lease, at: now, isHandOver: true)
            remove(lease)
            lease.callEndHandlers()
            line.serve(next, with: successor)
            caller?.resume()
            return
        }
        context.reporter.released(lease, at: now)
        // Counted first, so that the keeper does not count as idle in between.
        unfinished.releaseCount += 1
        remove(lease)
        lease.keptUntil = lease.restOfMinimumHold(at: now)
        lease.callEndHandlers()
        lease.room.releaseBegan(of: lease)
        lease.pendingRelease = (now, caller)
        // Checked first to avoid allocating a closure on the hot path.
        if context.throttle.hasRoom { return sendRelease(of: lease, heir: heir) }
        context.throttle.run(.release) { [self] in sendRelease(of: lease, heir: heir) }
    }

    private func sendRelease(of lease: HeldLease, heir: ClientIdentifier?) {
        guard heir != nil || !releaseJointly(lease) else { return }
        releaser.release(lease.footprint, heir: heir, keptUntil: lease.keptUntil) { [self] in
            finishRelease(of: lease, $0)
        }
    }

    func finishRelease(of lease: HeldLease, _ result: ReleaseResult) {
        guard let (begun, caller) = lease.pendingRelease.take() else { return }
        unfinished.releaseCount -= 1
        let outcome = outcome(of: result, lease, begun: begun)
        lease.state.withLock { state in
            state.releaseOutcome = outcome
            guard result.decision == .released(wasHeld: true), state.loss == .expired else { return }
            state.wasIntactAfterLoss = (state.minimumHoldEnd ?? begun) <= begun
        }
        if case .unconfirmed = outcome, result.isWorthRetrying { noteUnconfirmedRelease(of: lease) }
        lease.room.releaseAnswered(of: lease, wokeWaiter: result.wokeWaiter)
        caller?.resume()
        notifyShutdownIfIdle()
    }

    /// What came of a release, for its holder; operators are told too if no quorum confirmed it.
    private func outcome(of result: ReleaseResult, _ lease: HeldLease, begun: Instant) -> ReleaseOutcome {
        // After the end of the validity, a missing key proves nothing: it may have expired while the release was in flight.
        if result.wasLost, context.now < lease.validUntil, lease.state.withLock({ $0.loss == nil }) {
            lease.state.withLock { [report = context.report(result.outcomes)] in
                ($0.loss, $0.problems) = (.takenAway, report)
            }
            context.reporter.lost(lease, .takenAway)
            for handler in exchange(&lease.lateLossHandlers, with: []) { handler() }
            return .lost
        }
        let rest = lease.keptUntil.map { Duration.nanoseconds(begun.nanoseconds(until: $0)) }
        switch result.decision {
        case .released(wasHeld: true): return rest.map { .kept(for: $0) } ?? .released
        case .released(wasHeld: false) where rest == nil: return .released
        case .released, .incomplete:
            let footprint = lease.footprint
            let expiry = footprint.timing.surelyExpired(
                sent: footprint.lastAsked,
                delayNanoseconds: context.nodeTimeoutNanoseconds
            )
            let unconfirmed = UnconfirmedRelease(
                resource: lease.resource,
                nodes: context.report(result.outcomes),
                longestRemaining: max(.nanoseconds(max(0, begun.nanoseconds(until: expiry))), rest ?? .zero),
                restOfMinimumHold: rest
            )
            context.reporter.releaseUnconfirmed(unconfirmed, isOfModule: lease.terms.isOfModule)
            return .unconfirmed(unconfirmed)
        }
    }

    /// Ends a lease and leaves its lock to the process that has the owner token.
    ///
    /// Does nothing if the lease was released, lost or handed over: its holder can no longer give it away.
    func detach(_ lease: HeldLease) {
        guard lease.isKept else { return }
        let wasReleased = lease.state.withLock { state in
            state.releasePlan = state.releasePlan ?? ReleasePlan(reason: "given away")
            return exchange(&state.isReleased, with: true)
        }
        guard !wasReleased else { return }
        remove(lease)
        releaser.giveAway(lease.footprint)
        lease.callEndHandlers()
        lease.room.leaseEnded(lease)
    }

    // MARK: Loss

    /// Ends a lease that its holder still relies on; nothing brings it back.
    func lose(_ lease: HeldLease, _ reason: LossReason) {
        guard lease.isKept else { return }
        lease.state.withLock { $0.loss = reason }
        lease.canceller?.cancel()
        remove(lease)
        lease.callEndHandlers()
        context.reporter.lost(lease, reason)
        lease.room.leaseEnded(lease)
    }

    /// Ends every lease at once.
    func loseAll(_ reason: LossReason) {
        for lease in all { lose(lease, reason) }
        notifyShutdownIfIdle()
    }

    // MARK: Shutdown

    /// Ends a lease that its holder still relies on, as the client is shut down.
    func endForShutdown(_ lease: HeldLease) {
        lose(lease, .shutDown)
        // What runs under a lease ends before it is released; a lease without a body ends here.
        guard !lease.hasBody else { return }
        lease.state.withLock { $0.isReleased = true }
        release(lease, resuming: nil)
    }

    /// Calls back when no lease is kept, no body runs under a lease and no release waits for its quorum; or when the
    /// time is over.
    func whenIdle(until deadline: Instant, _ completion: @escaping () -> Void) {
        let waiter = UnfinishedWork.Waiter(completion)
        waiter.timer = context.surroundings.schedule(at: deadline) { [self] in
            unfinished.waiters.removeAll { $0 === waiter }
            waiter.complete()
        }
        unfinished.waiters.append(waiter)
        notifyShutdownIfIdle()
    }

    func notifyShutdownIfIdle() {
        guard !unfinished.waiters.isEmpty, count == 0, unfinished.bodyCount == 0, unfinished.releaseCount == 0 else {
            return
        }
        for waiter in exchange(&unfinished.waiters, with: []) { waiter.complete() }
    }
}

/// What goes on behind the end of leases, and the shutdowns that wait for it.
struct UnfinishedWork {
    final class Waiter {
        var timer: (any LoopTimer)?
        private var completion: (() -> Void)?

        init(_ completion: @escaping () -> Void) {
            self.completion = completion
        }

        func complete() {
            timer.take()?.cancel()
            completion.take()?()
        }
    }

    /// The bodies that run under a lease, which may be lost by now.
    var bodyCount = 0
    /// The releases that wait for their quorum.
    var releaseCount = 0
    /// The leases whose release failed recently, for a transient reason, the oldest first.
    var unconfirmed: Deque<(lease: HeldLease, retryEnd: Instant)> = []
    var waiters: [Waiter] = []
}
