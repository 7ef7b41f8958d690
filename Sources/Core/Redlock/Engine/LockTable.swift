// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// Tracks every lock that a client wants or holds exclusively, and starts acquisitions, hand-overs and releases.
///
/// An exclusive lock with a single call is *uncontended*. Its operation goes from the throttle through a `BatchAcquire`
/// to its lease, without any further state. Any other event for that name, such as a second call, a refusal or a
/// cancellation, first promotes the operation to `LockWaiters`, which handles every other case.
final class LockTable {
    private let context: EngineContext
    private let nodes: NodeAccess
    private let services: LockWaiters.Services
    private let keeper: LeaseKeeper
    private let releases: LeaseReleaser

    /// The operations on the fast path, keyed by name because `LockKind` is slower to hash.
    private(set) var uncontended: [ResourceName: AcquireOperation] = [:]
    private(set) var contended: [LockKind: LockWaiters] = [:]
    /// The latest batch of first attempts, which the next operation joins while it is open.
    private var openBatch: (round: BatchAcquire, exchange: BatchExchange<Acquire>)?
    /// For each lock, the instant until which this client yields to the remote waiter that its last release woke.
    private var yieldDeadlines: [LockKind: Instant] = [:]
    private var operationCount: Int = 0

    init(services: LockWaiters.Services, releases: LeaseReleaser) {
        self.services = services
        self.releases = releases
        keeper = services.keeper
        nodes = services.nodes
        context = services.nodes.context
    }

    // MARK: Acquiring

    /// Starts an operation, which queues after all earlier operations for its lock.
    func acquire(_ operation: AcquireOperation) {
        guard !operation.isCancelled else { return fail(operation, CancellationError()) }
        guard !context.isShuttingDown else { return fail(operation, RedlockError.shutDown) }
        let limit: Int = context.configuration.maximumQueuedAcquires
        guard services.backlog.count < limit || waiters(for: operation.lock) != nil else {
            return fail(
                operation,
                RedlockError.overloaded(operation.lock.resource, "\(limit) acquires are queued (maximumQueuedAcquires)")
            )
        }
        operationCount += 1
        operation.begin(number: operationCount, at: context.now)
        setTimer(of: operation)
        guard !startUncontended(operation) else { return }
        let waiters: LockWaiters = waiters(for: operation.lock) ?? addWaiters(for: operation.lock, in: .idle)
        waiters.join(operation, yieldUntil: yieldDeadlines[operation.lock])
    }

    private func setTimer(of operation: AcquireOperation) {
        if case .atMost(let time) = operation.wait {
            let wait: Int64 = max(time.nanoseconds, context.nodeTimeoutNanoseconds)
            operation.setTimer(
                context.environment.schedule(at: operation.startTime.advanced(byNanoseconds: wait)) { [self] in
                    promote(pending: operation)
                    operation.waiters?.giveUp(operation)
                }
            )
        } else if operation.terms.isFair, let monitor = operation.terms.stallMonitor {
            withdraw(operation, whenStalled: monitor)
        }
    }

    /// Fails the operation if its process stalls.
    ///
    /// Each frozen standby in a fair queue would otherwise be granted the lock in turn, and hold it for a TTL.
    private func withdraw(_ operation: AcquireOperation, whenStalled monitor: StallMonitor) {
        let interval: Duration = min(max(monitor.timeout / 2, .milliseconds(100)), .seconds(60))
        operation.setTimer(
            context.schedule(inNanoseconds: interval.nanoseconds) { [self] in
                guard operation.waiters != nil else { return }
                guard monitor.isStalled else { return withdraw(operation, whenStalled: monitor) }
                fail(operation, StallMonitor.StalledWaiterError())
            }
        )
    }

    /// Fails an operation whose task was cancelled, and releases any key that its attempt has set.
    func cancel(_ operation: AcquireOperation) {
        guard case .submitted = operation.state else { return fail(operation, CancellationError()) }
        operation.move(to: .cancelled)
    }

    /// Ends a pending operation with an error.
    func fail(_ operation: AcquireOperation, _ error: any Error) {
        promote(pending: operation)
        operation.waiters?.leave(operation)
        services.failures.fail(operation, error)
    }

    /// Fails all pending operations, because the client is shutting down.
    func failAll() {
        promoteAllPending()
        openBatch = nil
        let operations: [AcquireOperation] = contended.values.flatMap(\.queue.all) + services.failures.pending.values
        for operation in operations.sorted(by: { $0.sequenceNumber < $1.sequenceNumber }) {
            fail(operation, RedlockError.shutDown)
        }
    }

    /// Restarts every attempt in flight, because its start time came from a clock that cannot be trusted.
    func restartAttempts() {
        promoteAllPending()
        nodes.sender.closeBatches()
        // Sorting makes the order of the commands independent of the dictionary's random order.
        for waiters in contended.values.sorted(by: {
            $0.queue.first?.sequenceNumber ?? 0 < $1.queue.first?.sequenceNumber ?? 0
        }) {
            waiters.restartAttempt()
        }
    }

    // MARK: The fast path

    /// Starts the first attempt of an uncontended operation; returns false if the operation needs `LockWaiters`.
    private func startUncontended(_ operation: AcquireOperation) -> Bool {
        guard case .exclusive(let name) = operation.lock, context.profile.isStandard, !operation.terms.isFair,
            operation.terms.recordedGrantCount == 0, contended.isEmpty || contended[operation.lock] == nil,
            yieldDeadlines.isEmpty || yieldDeadlines[operation.lock] ?? operation.startTime <= operation.startTime,
            openBatch?.exchange.isOpen == true || areNodesReady, uncontended.insertIfAbsent(operation, for: name)
        else { return false }
        if context.throttle.hasRoom { addToBatch(operation) } else { throttle(operation) }
        return true
    }

    private var areNodesReady: Bool {
        nodes.voters.untriedNodes.isEmpty && context.quorum.isReached(by: nodes.voters.votingNodes)
    }

    private func throttle(_ operation: AcquireOperation) {
        operation.move(to: .throttled)
        services.backlog.enterThrottle { [self] in
            guard case .throttled = operation.state else { return }
            guard areNodesReady else { return promote(operation) }
            services.backlog.leaveThrottle()
            addToBatch(operation)
        }
    }

    private func addToBatch(_ operation: AcquireOperation) {
        let (round, exchange) = batch(for: operation)
        context.throttle.sent(cost: 1, to: exchange.nodes)
        operation.move(to: .batched(exchange, index: round.add(operation, to: exchange)))
    }

    private func batch(for operation: AcquireOperation) -> (round: BatchAcquire, exchange: BatchExchange<Acquire>) {
        if let openBatch, openBatch.exchange.hasRoom, openBatch.round.accepts(operation.terms) { return openBatch }
        let voting: NodeSet = nodes.voters.votingNodes
        let template: Acquire = Acquire(
            keys: context.profile.keys(of: operation.lock),
            ownerToken: .placeholder,
            ttlMilliseconds: operation.terms.timing.ttlMilliseconds,
            recordIDs: nodes.voters.recordIDs,
            proposal: nodes.proposal,
            tokenCount: operation.terms.tokenCount
        )
        // The round reads the clock and the voting nodes before the sender can encode anything.
        let fresh: BatchAcquire = BatchAcquire(
            template,
            terms: operation.terms,
            asking: voting,
            releaser: services.releaser,
            receiver: self
        )
        let exchange: BatchExchange<Acquire> = nodes.sender.batch(for: template, to: voting)
        let round: BatchAcquire = exchange.round(orElse: fresh)
        openBatch = (round, exchange)
        return (round, exchange)
    }

    // MARK: Promotion

    /// Returns the waiters for a lock, after promoting its uncontended operation; nil if the lock is not in the table.
    private func waiters(for lock: LockKind) -> LockWaiters? {
        if case .exclusive(let name) = lock { promoteOperation(for: name) }
        return contended[lock]
    }

    private func promoteOperation(for name: ResourceName) {
        if !uncontended.isEmpty, let operation = uncontended[name] { promote(operation) }
    }

    /// Promotes an operation unless it already holds its lease.
    private func promote(pending operation: AcquireOperation) {
        if case .holding = operation.state { return }
        promote(operation)
    }

    private func promoteAllPending() {
        for operation in uncontended.values.sorted(by: { $0.sequenceNumber < $1.sequenceNumber }) {
            promote(pending: operation)
        }
    }

    /// Replaces an uncontended operation with `LockWaiters` in the equivalent phase; ignores other operations.
    private func promote(_ operation: AcquireOperation) {
        switch operation.state {
        case .throttled:
            services.backlog.leaveThrottle()
            replaceUncontended(operation, in: .idle).join(operation, yieldUntil: nil)
        // The batch calls `continueIndividually`, as it does after an unexpected reply.
        case .batched(let exchange, let index): exchange.separate(index)
        case .holding(let lease):
            operation.move(to: .finished)
            replaceUncontended(operation, in: .holding).adopt(lease)
        case .submitted, .cancelled, .waiting, .leaving, .finished: break
        }
    }

    private func replaceUncontended(_ operation: AcquireOperation, in phase: WaitStateMachine.Phase) -> LockWaiters {
        uncontended[operation.lock.firstName] = nil
        return addWaiters(for: operation.lock, in: phase)
    }

    private func addWaiters(for lock: LockKind, in phase: WaitStateMachine.Phase) -> LockWaiters {
        let waiters: LockWaiters = LockWaiters(lock, phase: phase, services: services, delegate: self)
        contended[lock] = waiters
        return waiters
    }

    // MARK: Releasing

    /// Ends a lease, by handing it over to a waiting task or by releasing it on the nodes.
    ///
    /// - Parameters:
    ///   - preferredWaiter: the client to wake first; it rules out a hand-over.
    ///   - caller: resumed when the lease has its release outcome.
    func release(
        _ lease: HeldLease,
        to preferredWaiter: ClientIdentifier? = nil,
        resuming caller: SuspendedCaller?
    ) {
        let now: Instant = context.now
        let waiters: LockWaiters? = waiters(behind: lease)
        if preferredWaiter == nil, let (next, successor) = waiters?.successor(of: lease, at: now) {
            context.reporter.released(lease, at: now, isHandOver: true)
            keeper.remove(lease)
            lease.callEndHandlers()
            waiters?.serve(next, with: successor)
            if let caller { services.resumer.resume(caller) }
            return
        }
        context.reporter.released(lease, at: now)
        let release: PendingRelease = releases.prepare(lease, at: now, resuming: caller)
        keeper.remove(lease)
        lease.callEndHandlers()
        if let waiters { waiters.releaseBegan(of: lease) } else { removeUncontended(holding: lease) }
        releases.send(release, to: preferredWaiter, receiver: self)
    }

    /// Resumes the attempts of the tasks that wait for a lease, because it is lost or another process may end it.
    func stopWaiting(behind lease: HeldLease) {
        if let waiters = waiters(behind: lease) { waiters.leaseEnded(lease) } else { removeUncontended(holding: lease) }
    }

    /// Notifies the waiters of this client that a lock was released by its owner token.
    func released(_ lock: LockKind, under ownerToken: OwnerToken) {
        guard let waiters = waiters(for: lock), let holder = waiters.holder,
            [ownerToken, ownerToken.spare].contains(holder.ownerToken)
        else { return }
        waiters.leaseEnded(holder)
    }

    /// Prevents a hand-over of the lock, because its reserved fencing tokens must not be used.
    func discardReservedTokens(of lock: LockKind) {
        for name in lock.names { promoteOperation(for: name) }
        for waiters in contended.values where waiters.lock.commonName(with: lock) != nil {
            waiters.holder?.refuseHandOver()
        }
    }

    /// Returns the waiters for a lease's lock; their methods ignore a lease that they do not own.
    private func waiters(behind lease: HeldLease) -> LockWaiters? {
        contended.isEmpty ? nil : contended[lease.lock]
    }

    private func removeUncontended(holding lease: HeldLease) {
        guard let index = uncontended.index(forKey: lease.lock.firstName),
            case .holding(let held) = uncontended.values[index].state, held === lease
        else { return }
        uncontended.remove(at: index).value.move(to: .finished)
    }
}

// MARK: Results

extension LockTable: BatchAcquireReceiver {
    func granted(_ grant: QuorumGrant, to operation: AcquireOperation, at now: Instant) {
        let lease: HeldLease = HeldLease(grant, for: operation, context: context)
        let caller: SuspendedCaller? = operation.complete(with: .success(lease), as: .holding(lease))
        operation.cancelTimer()
        keeper.track(lease, for: operation, at: now)
        if let caller { services.resumer.resume(caller) }
    }

    func continueIndividually(_ operation: AcquireOperation, makeAttempt: (any AttemptReceiver) -> AcquireAttempt)
        -> AcquireAttempt
    {
        let waiters: LockWaiters = replaceUncontended(operation, in: .attempting)
        let attempt: AcquireAttempt = makeAttempt(waiters)
        waiters.adopt(attempt, of: operation)
        return attempt
    }
}

extension LockTable: LockWaitersDelegate {
    var lockCount: Int { contended.count + uncontended.count }

    func closed(_ waiters: LockWaiters) { contended[waiters.lock] = nil }
}

extension LockTable: ReleaseReceiver {
    func releaseFinished(of lease: HeldLease, wokeWaiter: Bool) {
        let turnOfOthers: Instant? = wokeWaiter ? recordYieldDeadline(for: lease.lock.withSlotNumber(nil)) : nil
        waiters(behind: lease)?.releaseFinished(of: lease, yieldUntil: turnOfOthers)
    }

    /// Records and returns the instant until which this client yields the lock to the waiter that it woke.
    private func recordYieldDeadline(for lock: LockKind) -> Instant {
        let now: Instant = context.now
        if yieldDeadlines.count >= 1_000 { yieldDeadlines = yieldDeadlines.filter { $0.value > now } }
        let end: Instant = now.advanced(byNanoseconds: context.turnNanoseconds)
        yieldDeadlines[lock] = end
        return end
    }
}

extension Dictionary {
    /// Inserts the value if the key is absent, and returns whether it did; an insertion hashes the key only once.
    fileprivate mutating func insertIfAbsent(_ value: Value, for key: Key) -> Bool {
        guard let previous = updateValue(value, forKey: key) else { return true }
        self[key] = previous
        return false
    }
}
