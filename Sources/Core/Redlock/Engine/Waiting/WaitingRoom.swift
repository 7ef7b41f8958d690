// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// All acquisitions of a client that are under way: a claim or a line for each lock that it wants or has alone.
///
/// The room lets operations in, and ends those that do not get their lock. `LineDriver` does the rest for each line.
final class WaitingRoom {
    let context: EngineContext
    let nodes: NodeAccess
    let releaser: Releaser
    let keeper: LeaseKeeper
    let wakeUps: WakeUps
    let explainer: RefusalExplainer

    var lines: [LockKind: LineDriver] = [:]
    /// The exclusive locks that have one call and no line.
    var claims: [ResourceName: AcquireOperation] = [:]
    /// The latest joint attempt, which the next claim joins while its batch is open.
    var openAttempt: (attempt: JointAttempt, batch: BatchExchange<Acquire>)?
    private var operationCount = 0
    /// Operations that have left their lines, and whose errors are being worked out; by their numbers.
    private var leaving: [Int: AcquireOperation] = [:]
    /// Until when the clients that a release of this client woke have time to take the lock.
    private(set) var turnsOfOthers: [LockKind: Instant] = [:]
    /// Lines whose next attempt waits for the first connections.
    private var postponed: [LineDriver] = []
    private var isRedialScheduled: Bool = false
    /// The number of lines whose next attempt is queued in the throttle.
    var throttledCount: Int = 0
    /// Attempts that are to ask nodes which are not connected yet; emptied when every node was tried.
    private var attemptsAwaitingNodes: [AcquireAttempt] = []

    init(nodes: NodeAccess, releaser: Releaser, keeper: LeaseKeeper, lane: ParkingLane) {
        self.nodes = nodes
        self.releaser = releaser
        self.keeper = keeper
        context = nodes.context
        wakeUps = WakeUps(context: context, lane: lane)
        explainer = RefusalExplainer(nodes: nodes)
    }

    // MARK: Operations

    /// Lets an operation wait for its lock, behind all earlier operations.
    func enter(_ operation: AcquireOperation) {
        guard !operation.isCancelled else { return fail(operation, CancellationError()) }
        guard !context.isShuttingDown else { return fail(operation, RedlockError.shutDown) }
        let limit: Int = context.configuration.maximumQueuedAcquires
        guard throttledCount + postponed.count < limit || line(of: operation.lock) != nil else {
            return fail(
                operation,
                RedlockError.overloaded(operation.lock.resource, "\(limit) acquires are queued (maximumQueuedAcquires)")
            )
        }
        operationCount += 1
        operation.number = operationCount
        operation.begun = context.now
        if case .atMost(let time) = operation.wait {
            let deadline = operation.begun.advanced(
                byNanoseconds: max(time.nanoseconds, context.nodeTimeoutNanoseconds)
            )
            operation.deadlineTimer = context.surroundings.schedule(at: deadline) { [self] in giveUp(operation) }
        } else if operation.terms.isFair, let monitor = operation.terms.stallMonitor {
            withdraw(operation, whenStalled: monitor)
        }
        guard !claim(operation) else { return }
        let line: LineDriver = line(of: operation.lock) ?? LineDriver(operation.lock, room: self)
        lines[operation.lock] = line
        line.join(operation, turnOfOthers: turnsOfOthers[operation.lock])
    }

    /// Each frozen standby in a fair queue would otherwise be granted the lock in turn, and hold it for a TTL.
    private func withdraw(_ operation: AcquireOperation, whenStalled monitor: StallMonitor) {
        let interval: Duration = min(max(monitor.timeout / 2, .milliseconds(100)), .seconds(60))
        operation.deadlineTimer = context.schedule(inNanoseconds: interval.nanoseconds) { [self] in
            guard operation.line != nil else { return }
            if monitor.isStalled {
                fail(operation, StallMonitor.Withdrawal())
            } else {
                withdraw(operation, whenStalled: monitor)
            }
        }
    }

    /// Ends an acquisition that its caller does not want any more; whatever its attempt set is released.
    func cancel(_ operation: AcquireOperation) {
        operation.isCancelled = true
        // If it has not begun, `enter` sees the mark.
        if operation.number != 0 { fail(operation, CancellationError()) }
    }

    /// Ends a waiting operation with the error that the last attempt of its line stands for.
    func giveUp(_ operation: AcquireOperation) {
        openLine(ifWaitingClaim: operation)
        if let line = operation.line, line.throttling == .queued, line.obstacle.reason == nil,
            context.throttle.hasQuorum
        {
            return fail(
                operation,
                RedlockError.overloaded(
                    operation.lock.resource,
                    "the wait ended in a queue of \(throttledCount) acquires"
                )
            )
        }
        guard let obstacle = operation.line?.obstacle else { return }
        dismiss(operation)
        explainer.explain(obstacle, to: operation) { [self] error in fail(operation, error) }
    }

    /// Takes an operation out of its line; `fail` is to follow.
    func dismiss(_ operation: AcquireOperation) {
        operation.line?.leave(operation)
        leaving[operation.number] = operation
    }

    /// Ends an operation with an error, unless it has its answer.
    func fail(_ operation: AcquireOperation, _ error: any Error) {
        openLine(ifWaitingClaim: operation)
        operation.line?.leave(operation)
        guard let completion = operation.completion.take() else { return }
        leaving[operation.number] = nil
        context.reporter.notObtained(operation, error)
        completion.resume(throwing: error)
    }

    /// Ends all operations, as the client is shut down.
    func refuseAll() {
        openLinesForWaitingClaims()
        openAttempt = nil
        let operations = lines.values.flatMap(\.waiters.all) + leaving.values
        for operation in operations.sorted(by: { $0.number < $1.number }) { fail(operation, RedlockError.shutDown) }
    }

    // MARK: Lines

    /// The line of a lock, into which its claim is turned; nil if it has neither.
    private func line(of lock: LockKind) -> LineDriver? {
        if case .exclusive(let name) = lock { openLine(for: name) }
        return lines[lock]
    }

    private func openLine(ifWaitingClaim operation: AcquireOperation) {
        if operation.isClaim, operation.completion != nil { openLine(for: operation.lock.firstName) }
    }

    func close(_ line: LineDriver) {
        lines[line.lock] = nil
    }

    /// Notes that a release woke another client, which goes before the next waiter of this client; tells until when.
    private func noteTurnOfOthers(for lock: LockKind) -> Instant {
        let now = context.now
        if turnsOfOthers.count >= 1_000 { turnsOfOthers = turnsOfOthers.filter { $0.value > now } }
        let end = now.advanced(byNanoseconds: context.turnNanoseconds)
        turnsOfOthers[lock] = end
        return end
    }

    /// A lease is lost, or another process may end it.
    func leaseEnded(_ lease: HeldLease) {
        endClaim(of: lease)
        lease.line?.leaseEnded(lease)
    }

    func releaseBegan(of lease: HeldLease) {
        endClaim(of: lease)
        lease.line?.releaseBegan(of: lease)
    }

    func releaseAnswered(of lease: HeldLease, wokeWaiter: Bool) {
        let turnOfOthers: Instant? = wokeWaiter ? noteTurnOfOthers(for: lease.lock.withSlotNumber(nil)) : nil
        lease.line?.releaseAnswered(of: lease, turnOfOthers: turnOfOthers)
    }

    /// A lock was released by its owner token; if this client holds it, its waiters ask the nodes.
    func released(_ lock: LockKind, under ownerToken: OwnerToken) {
        guard let line = line(of: lock), let holder = line.holder,
            [ownerToken, ownerToken.spare].contains(holder.ownerToken)
        else { return }
        line.leaseEnded(holder)
    }

    /// Discards the reserved, unused tokens of a lock: it is not handed over any more.
    func discardReservedTokens(of lock: LockKind) {
        for name in lock.names { openLine(for: name) }
        for line in lines.values where line.lock.commonName(with: lock) != nil { line.holder?.refuseHandOver() }
    }

    /// Begins every attempt that is under way anew: its start was read from a clock that cannot be trusted.
    func voidAttempts() {
        openLinesForWaitingClaims()
        nodes.sender.closeBatches()
        // The order of a dictionary differs from run to run, and with it would what is sent to the nodes first.
        for line in lines.values.sorted(by: { $0.waiters.first?.number ?? 0 < $1.waiters.first?.number ?? 0 }) {
            line.voidAttempt()
        }
    }

    // MARK: Nodes that are not there yet

    func postponeAttempt(of line: LineDriver) {
        postponed.append(line)
        scheduleRedial()
    }

    /// Replaces lost SYNs while attempts wait for the first connections.
    private func scheduleRedial() {
        guard !isRedialScheduled else { return }
        isRedialScheduled = true
        _ = context.schedule(inNanoseconds: LeaseRecovery.reconnectNanoseconds) { [weak self] in
            self?.isRedialScheduled = false
            guard let self, !postponed.isEmpty else { return }
            nodes.reconnect()
            scheduleRedial()
        }
    }

    func resumePostponedAttempts() {
        if nodes.electorate.untriedNodes.isEmpty || context.isShuttingDown { attemptsAwaitingNodes = [] }
        for line in exchange(&postponed, with: []) { line.nodesChanged() }
    }

    /// Has an attempt ask the untried nodes when they are there, but wait for none of them longer than for a reply.
    func askUntriedNodesLater(for attempt: AcquireAttempt) {
        if attemptsAwaitingNodes.count == attemptsAwaitingNodes.capacity {
            attemptsAwaitingNodes.removeAll(where: \.footprint.isClosed)
        }
        attemptsAwaitingNodes.append(attempt)
        _ = context.schedule(inNanoseconds: context.nodeTimeoutNanoseconds) { [weak attempt] in
            attempt?.decideWithoutUntriedNodes()
        }
    }

    func nodeFailed(_ node: Int, _ failure: NodeFailure) {
        for attempt in attemptsAwaitingNodes { attempt.cannotAsk(node, failure.message) }
    }

    func votesChanged() {
        let electorate = nodes.electorate
        for attempt in attemptsAwaitingNodes {
            for node in electorate.votingNodes { attempt.askLate(node) }
            let refused = nodes.sender.connectedNodes.subtracting(electorate.votingNodes.union(electorate.untriedNodes))
            for node in refused { attempt.cannotAsk(node, electorate.problem(of: node)) }
        }
    }
}
