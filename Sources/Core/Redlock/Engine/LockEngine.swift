// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import Logging
import NIOCore
import RedisTransport
import Synchronization

/// Assembles the components of a client, all of which run on one event loop.
///
///     LockTable → LeaseKeeper, LeaseReleaser, attempts → NodeAdmission → NodeSender → EngineEnvironment
///
/// Calls go to the right, and results return through receivers; `docs/architecture.md` describes each component. The
/// engine accepts work from callers, and forwards the events that concern several components: the shutdown, and changes
/// in the state of the nodes.
///
/// `@unchecked Sendable`: callers only submit work and read the context; everything else runs on the event loop.
final class LockEngine: @unchecked Sendable {
    let context: EngineContext
    let sender: NodeSender
    let admission: NodeAdmission
    let nodes: NodeAccess
    let releaser: Releaser
    let keeper: LeaseKeeper
    let releases: LeaseReleaser
    let backlog: AttemptBacklog
    let wakeUps: WakeUps
    let unfinished: UnfinishedWork
    let locks: LockTable
    /// Whether the engine has disconnected, after which its event loop may have shut down.
    let isDisconnected = Atomic(false)
    private var connectionWaiters: [ConnectionWaiter] = []
    /// The last time at which each open connection had an overdue reply.
    private var lastOverdue: [Int: Instant] = [:]

    /// Creates the components; their observer references form cycles, which `disconnect` breaks.
    init(context: EngineContext) {
        self.context = context
        sender = NodeSender(context: context)
        admission = NodeAdmission(context: context, sender: sender)
        nodes = NodeAccess(context: context, sender: sender, voters: admission)
        releaser = Releaser(nodes: nodes)
        unfinished = UnfinishedWork(context: context)
        keeper = LeaseKeeper(nodes: nodes, unfinished: unfinished)
        let resumer: CallerResumer = CallerResumer(context: context)
        releases = LeaseReleaser(releaser: releaser, unfinished: unfinished, resumer: resumer)
        backlog = AttemptBacklog(nodes: nodes)
        wakeUps = WakeUps(context: context, lane: ParkingLane(admission: admission))
        let services: LockWaiters.Services = LockWaiters.Services(
            nodes: nodes,
            queues: NodeQueues(nodes: nodes, wakeUps: wakeUps),
            backlog: backlog,
            failures: FailingOperations(nodes: nodes),
            keeper: keeper,
            releaser: releaser,
            resumer: resumer
        )
        locks = LockTable(services: services, releases: releases)
        keeper.onLeaseLost = locks.stopWaiting(behind:)
        sender.start(auditor: admission)
        admission.observer = self
        context.crossedLeases.add(self)
    }

    // MARK: Requests from callers

    /// Runs the work on the event loop, in submission order; may be called from any thread.
    func submit(_ work: @escaping @Sendable (LockEngine) -> Void) {
        context.inbox.submit { work(self) }
    }

    /// Submits work that sends commands, and runs it when the throttle has room.
    func submit(_ priority: CommandThrottle.Priority, _ work: @escaping @Sendable (LockEngine) -> Void) {
        submit { engine in engine.context.throttle.run(priority) { work(engine) } }
    }

    /// Begins an acquisition; its completion is called exactly once.
    func begin(_ operation: AcquireOperation) {
        if !operation.isCancelled, !context.isShuttingDown { admission.enableEnrolment() }
        locks.acquire(operation)
    }

    /// Ends a lease at the request of its holder.
    ///
    /// - Parameter endsBody: whether the body that ran under the lease has returned.
    func release(
        _ lease: HeldLease,
        to preferredWaiter: ClientIdentifier? = nil,
        endsBody: Bool,
        resuming caller: SuspendedCaller?
    ) {
        if endsBody || lease.endAwaitingRelease() { unfinished.bodyEnded() }
        locks.release(lease, to: preferredWaiter, resuming: caller)
    }

    /// Ends a lease without releasing its lock, which passes to the process that has the owner token.
    ///
    /// Does nothing if the lease was released, lost or handed over, because its holder no longer owns the lock.
    func detach(_ lease: HeldLease) {
        guard lease.isTracked else { return }
        let wasReleased: Bool = lease.state.withLock { state in
            state.releasePlan = state.releasePlan ?? ReleasePlan(reason: "given away")
            return exchange(&state.isReleased, with: true)
        }
        guard !wasReleased else { return }
        keeper.remove(lease)
        releaser.giveAway(lease.placement)
        lease.callEndHandlers()
        locks.stopWaiting(behind: lease)
    }

    // MARK: Initial connections

    /// Calls back when every node has connected or failed, or when a node timeout has passed and a quorum is connected.
    func whenConnected(_ completion: @escaping () -> Void) {
        wait(
            ConnectionWaiter(needsQuorum: true, completion),
            for: context.configuration.nodeTimeout
        )
    }

    /// Calls back when every node has connected or failed, or after the connect timeout.
    func whenAllNodesTried(_ completion: @escaping () -> Void) {
        wait(ConnectionWaiter(needsQuorum: false, completion), for: context.configuration.connectTimeout)
    }

    private func wait(_ waiter: ConnectionWaiter, for timeout: Duration) {
        waiter.timer = context.schedule(inNanoseconds: timeout.nanoseconds) { [self] in
            waiter.hasTimedOut = true
            resumeWaitersForNodes()
        }
        continueWaiting(waiter)
    }

    func resumeWaitersForNodes() {
        backlog.resumePostponed()
        for waiter in exchange(&connectionWaiters, with: []) { continueWaiting(waiter) }
    }

    private func continueWaiting(_ waiter: ConnectionWaiter) {
        let canStopWaiting =
            waiter.hasTimedOut && (!waiter.needsQuorum || context.quorum.isReached(by: sender.connectedNodes))
        guard
            (admission.untriedNodes.isEmpty || canStopWaiting) && !admission.machine.isRefreshing
                || context.isShuttingDown
        else {
            return connectionWaiters.append(waiter)
        }
        waiter.timer?.cancel()
        waiter.completion()
    }
}

extension LockEngine: ReplyTimeoutDelegate {
    func awaitsOverdueReplies(from node: Int) -> Bool {
        guard context.configuration.awaitsNeededReplies else { return false }
        let delay: (Int) -> Int64 = context.environment.replyDelayNanoseconds
        lastOverdue[node] = context.now
        // A node that was recently slow cannot substitute for this node in a quorum, even if it is idle now.
        let recently: Instant = context.now.advanced(byNanoseconds: -PendingRound.maximumWaitNanoseconds)
        let responsive = NodeSet(
            admission.votingNodes.filter {
                lastOverdue[$0] ?? recently <= recently && delay($0) < context.nodeTimeoutNanoseconds / 2
            }
        )
        return delay(node)
            < PendingRound.replyTimeout(
                for: sender.replies.pendingRounds(at: node),
                responsive: responsive,
                quorum: context.quorum,
                // The time reserved for a retry grows with this value, so a longer node timeout would shorten the wait.
                nodeTimeout: min(context.configuration.nodeTimeout, RedlockConfiguration.defaultNodeTimeout).nanoseconds
                    + context.latencyAllowanceNanoseconds,
                idleTimeout: context.configuration.connectTimeout.nanoseconds
            )
    }

    func linkBecameReady(_ node: Int, handshakeReplies: [RESPValue]) {
        if let failure = context.profile.failure(inHandshake: handshakeReplies) {
            return context.environment.abandonConnection(to: node, failure)
        }
        context.denials.withLock { $0[node] = nil }
        sender.nodeConnected(node)
        context.reporter.connected(node)
        releaser.retry(at: node)
        admission.connected(node, handshakeReplies: handshakeReplies)
    }

    func linkAdaptedTimeout(_ node: Int, nanoseconds: Int64) {
        context.adaptTimeout(of: node, nanoseconds: nanoseconds)
    }

    func linkWentDown(_ node: Int, failure: NodeFailure) {
        lastOverdue[node] = nil
        let isDenial: Bool =
            [.authentication, .permission].contains(failure.kind) && admission.needsOperator(failure, of: node)
        context.denials.withLock { $0[node] = isDenial ? failure.message : nil }
        let isReplyTimeout: Bool = failure.kind == .timedOut && sender.connectedNodes.contains(node)
        if isReplyTimeout { context.throttle.nodeTimedOut() }
        keeper.connectionFailed(to: node, isReplyTimeout: isReplyTimeout)
        admission.handle(.connectionAttemptFailed(node))
        backlog.nodeFailed(node, failure)
        if sender.connectedNodes.contains(node) || failure.isPermanent { context.reporter.unusable(node, failure) }
        sender.nodeDisconnected(node)
        admission.handle(.disconnected(node))
        resumeWaitersForNodes()
    }
}

/// Forwards admission events to the other components.
extension LockEngine {
    var holdsLeases: Bool { keeper.protectsWork }

    func votesChanged() {
        let hasQuorum: Bool = context.quorum.isReached(by: admission.votingNodes)
        if hasQuorum { context.reporter.quorumReturned() }
        context.throttle.quorumChanged(isPresent: hasQuorum)
        keeper.votesChanged()
        backlog.votesChanged()
        resumeWaitersForNodes()
    }

    func ownClockFailed() {
        keeper.markAllLost(.ownClock)
        locks.restartAttempts()
    }
}

/// A caller that waits for the initial connections.
private final class ConnectionWaiter {
    /// Whether the caller keeps waiting after its timeout until a quorum of nodes is connected.
    let needsQuorum: Bool
    let completion: () -> Void
    var timer: (any LoopTimer)?
    var hasTimedOut = false

    init(needsQuorum: Bool, _ completion: @escaping () -> Void) {
        self.needsQuorum = needsQuorum
        self.completion = completion
    }
}
