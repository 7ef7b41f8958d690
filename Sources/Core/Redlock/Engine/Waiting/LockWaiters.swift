// SPDX-License-Identifier: Apache-2.0

import LockCore

/// The owner of `LockWaiters`.
protocol LockWaitersDelegate: AnyObject {
    /// The number of locks that the client wants or holds.
    var lockCount: Int { get }

    /// Reports that no task waits for the lock or holds it exclusively.
    func closed(_ waiters: LockWaiters)
}

/// The tasks of one client that want one lock.
///
/// `WaitStateMachine` makes the decisions. This class reports events to it, performs its actions, and owns the
/// reference types: the operations, the attempt in flight, the lease and the timer.
final class LockWaiters {
    /// The engine components that all `LockWaiters` share.
    struct Services {
        let nodes: NodeAccess
        let queues: NodeQueues
        let backlog: AttemptBacklog
        let failures: FailingOperations
        let keeper: LeaseKeeper
        let releaser: Releaser
        let resumer: CallerResumer
    }

    /// The state of the next attempt in the throttle.
    private enum Throttling { case notQueued, queued, starting }

    let lock: LockKind
    private(set) var queue: WaiterQueue = WaiterQueue()

    private let context: EngineContext
    private let services: Services
    private let delegate: any LockWaitersDelegate
    private var machine: WaitStateMachine
    /// The attempt in flight, which always belongs to the first operation in the queue.
    private var attempt: AcquireAttempt?
    private var history: AttemptHistory = AttemptHistory()
    /// The lease that the client holds or is releasing.
    private var lease: HeldLease?
    private var registration: QueueRegistration?
    /// The ticket under which the names are reserved; it stays if its operation leaves, so that the next can use them.
    private var reservedTicket: Int64?
    private var timer: (any LoopTimer)?
    /// Identifies the latest timer, because a timer that is already due fires despite its cancellation.
    private var timerGeneration: Int = 0
    private var throttling: Throttling = .notQueued

    private var nodes: NodeAccess { services.nodes }
    private var lane: ParkingLane { services.queues.wakeUps.lane }

    init(_ lock: LockKind, phase: WaitStateMachine.Phase, services: Services, delegate: any LockWaitersDelegate) {
        self.lock = lock
        self.services = services
        self.delegate = delegate
        context = services.nodes.context
        machine = WaitStateMachine(
            rules: WaitStateMachine.Rules(
                quorum: context.quorum,
                hasQueues: context.profile.isStandard,
                turnNanoseconds: context.turnNanoseconds,
                slotCount: lock.concurrentGrantCount,
                areWaitersWokenTogether: lock.isShared,
                hasSingleHolder: lock.hasSingleHolder,
                nameCount: lock.nameCount
            ),
            phase: phase
        )
    }

    /// Takes over the attempt in flight of an operation that was uncontended.
    func adopt(_ attempt: AcquireAttempt, of operation: AcquireOperation) {
        queue.append(operation, to: self)
        self.attempt = attempt
    }

    /// Takes over the lease of an operation that was uncontended.
    func adopt(_ lease: HeldLease) {
        self.lease = lease
        history.granted()
    }

    // MARK: The state machine

    private var situation: WaitStateMachine.Situation {
        var situation: WaitStateMachine.Situation = WaitStateMachine.Situation(
            now: context.now,
            first: queue.first?.asWaiter,
            subscribedNodes: services.queues.wakeUps.subscribedNodes.intersection(nodes.sender.connectedNodes),
            isShuttingDown: context.isShuttingDown
        )
        // The owner token contains the end of a minimum hold, so the time of the grant must be known in advance.
        situation.canPark =
            registration != nil && lock.isExclusive && queue.first?.terms.minimumHoldNanoseconds == nil && lane.isFree
        return situation
    }

    private func randomBits() -> UInt64 { context.environment.randomBits() }

    /// Performs actions in order.
    ///
    /// Sending can fail synchronously and re-enter the state machine, so the machine puts such actions last.
    private func perform(_ actions: [WaitStateMachine.Action]) {
        for action in actions {
            switch action {
            case .beginAttempt: beginAttempt()
            case .parkAttempt: if let operation = queue.first { sendAttempt(for: operation, isParked: true) }
            case .abandonAttempt:
                if attempt?.isParked == true { lane.unpark() }
                attempt.take()?.abandon()
            case .refuseNewcomer: if let newcomer = queue.last { giveUp(newcomer) }
            case .setTimer(let due): setTimer(at: due)
            case .cancelTimer: timer.take()?.cancel()
            case .makeQueueEntry(let name): register(nameIndex: name)
            case .enqueue(let round):
                if let registration { services.queues.enqueue(registration, round, receiver: self) }
            case .leaveQueue(let nodes): if let entry = registration.take() { services.queues.leave(entry, on: nodes) }
            case .reserveNames(let indices, let ttl): reserveNames(indices, ttlNanoseconds: ttl)
            case .cancelReservation:
                if let ticket = reservedTicket.take() {
                    services.queues.reserve(lock, ticket: ticket, ttlNanoseconds: 0)
                }
            case .close:
                lease = nil
                delegate.closed(self)
            }
        }
    }

    private func setTimer(at due: Instant) {
        timerGeneration += 1
        timer = context.environment.schedule(at: due) { [self, number = timerGeneration] in
            guard number == timerGeneration, timer.take() != nil else { return }
            perform(machine.timerFired(in: situation))
        }
    }

    private func register(nameIndex: Int) {
        guard let operation = queue.first else { return }
        let entry: QueueRegistration = services.queues.registration(
            for: lock,
            nameIndex: nameIndex,
            ticket: reservedTicket ?? services.queues.ticket(of: operation)
        )
        registration = entry
        services.queues.wakeUps.add(entry, receiver: self)
    }

    private func reserveNames(_ indices: [Int], ttlNanoseconds: Int64) {
        guard let ticket = reservedTicket ?? registration?.ticket else { return }
        reservedTicket = ticket
        services.queues.reserve(
            .several(indices.map { lock.names[$0] }),
            ticket: ticket,
            ttlNanoseconds: ttlNanoseconds
        )
    }

    // MARK: Operations

    func join(_ operation: AcquireOperation, yieldUntil: Instant?) {
        queue.append(operation, to: self)
        perform(machine.waiterJoined(operation.asWaiter, yieldUntil: yieldUntil, in: situation))
    }

    /// Removes an operation that will not get the lock; the caller must fail it.
    func leave(_ operation: AcquireOperation) {
        let wasFirst: Bool = queue.first === operation
        remove(operation)
        // The attempt in flight can serve the next operation if both have the same terms.
        let isAttemptWanted: Bool = !wasFirst || queue.first?.terms.isCompatible(operation.terms) == true
        perform(machine.waiterLeft(isAttemptWanted: isAttemptWanted, in: situation))
    }

    /// Fails a waiting operation with the reason why the lock is not available.
    func giveUp(_ operation: AcquireOperation) {
        guard operation.waiters === self else { return }
        let obstacle: AcquireFailureCause = AcquireFailureCause(
            reason: machine.failureReason ?? (history.wasGranted ? .contended : nil),
            heldLock: lock.part(machine.heldNameIndex ?? 0),
            findings: history.findings
        )
        let isOverloaded: Bool = throttling == .queued && obstacle.reason == nil && context.throttle.hasQuorum
        let queuedCount: Int = services.backlog.throttledCount
        leave(operation)
        guard isOverloaded else { return services.failures.fail(operation, because: obstacle) }
        services.failures.fail(
            operation,
            RedlockError.overloaded(lock.resource, "the wait ended in a queue of \(queuedCount) acquires")
        )
    }

    /// Completes the first operation with its lease.
    func serve(_ operation: AcquireOperation, with lease: HeldLease) {
        services.keeper.track(lease, for: operation, at: context.now)
        if machine.phase == .holding { self.lease = lease }
        remove(operation)
        let caller: SuspendedCaller? = operation.complete(with: .success(lease))
        perform(machine.waiterServed(in: situation))
        if let caller { services.resumer.resume(caller) }
    }

    private func remove(_ operation: AcquireOperation) {
        operation.cancelTimer()
        queue.remove(operation)
    }

    // MARK: The lease

    /// The lease with which this client holds the lock exclusively; the waiters send nothing until it ends.
    var holder: HeldLease? { machine.phase == .holding ? lease : nil }

    /// Hands a lease over to the first operation if it can, and returns that operation with its new lease.
    func successor(of lease: HeldLease, at now: Instant) -> (AcquireOperation, HeldLease)? {
        guard lease === holder, let next = queue.first else { return nil }
        return lease.handOver(to: next, now: now).map { (next, $0) }
    }

    /// Resumes the attempts, because the lease is lost or another process may end it.
    func leaseEnded(_ lease: HeldLease) {
        guard lease === holder else { return }
        lease.refuseHandOver()
        self.lease = nil
        perform(machine.leaseEnded(in: situation, random: randomBits))
    }

    func releaseBegan(of lease: HeldLease) {
        guard lease === holder else { return }
        lease.refuseHandOver()
        perform(machine.releaseBegan(granted: lease.placement.start, in: situation, random: randomBits))
    }

    func releaseFinished(of lease: HeldLease, yieldUntil: Instant?) {
        guard lease === self.lease else { return }
        self.lease = nil
        if yieldUntil == nil { history.releasedWithoutOtherWaiters(lease) }
        perform(machine.releaseResponded(yieldUntil: yieldUntil, in: situation))
    }

    // MARK: Starting attempts

    func restartAttempt() { perform(machine.attemptVoided(at: context.now, random: randomBits)) }

    private func beginAttempt() {
        guard let operation = queue.first else { return }
        let voters: any VotingNodes = nodes.voters
        guard context.quorum.isReached(by: voters.votingNodes) else {
            if !voters.isQuorumNear { context.throttle.pauseIfBurstLacksQuorum(delegate.lockCount) }
            if context.throttle.hasLostQuorumInBurst, throttling != .starting { return throttleAttempt() }
            // The nodes' reasons are collected only if an operation gives up.
            guard voters.isQuorumNear else { return attemptFailed(.quorumUnavailable, AttemptFindings()) }
            machine.attemptPostponed()
            return services.backlog.postpone(resumeAttempt)
        }
        guard throttling == .starting || context.throttle.hasRoom else { return throttleAttempt() }
        sendAttempt(for: operation, isParked: false)
    }

    private func throttleAttempt() {
        machine.attemptPostponed()
        guard throttling == .notQueued else { return }
        throttling = .queued
        services.backlog.enterThrottle { [self] in
            services.backlog.leaveThrottle()
            throttling = .starting
            resumeAttempt()
            throttling = .notQueued
        }
    }

    private func resumeAttempt() { perform(machine.nodesChanged(in: situation)) }

    private func sendAttempt(for operation: AcquireOperation, isParked: Bool) {
        let attempt: AcquireAttempt = AcquireAttempt(
            for: operation,
            tokenCount: history.takeTokenCount(for: operation),
            turn: services.queues.queueOptions(of: operation, heldTicket: reservedTicket ?? registration?.ticket),
            firstSlot: history.firstSlot,
            isParked: isParked,
            releaser: services.releaser,
            receiver: self
        )
        self.attempt = attempt
        // The members of the set may have changed during the wait.
        machine.rules.quorum = context.quorum
        machine.attemptBegan()
        if !nodes.voters.untriedNodes.isEmpty { services.backlog.sendToUntriedNodesLater(attempt) }
        guard isParked, let member = registration?.member else { return attempt.send() }
        attempt.park { lane.send($0, of: member, to: $1, receiver: attempt) }
    }
}

// MARK: Results of attempts

extension LockWaiters: AttemptReceiver {
    var deadline: Instant? { queue.first?.deadline }

    func attemptSucceeded(_ attempt: AcquireAttempt, _ grant: QuorumGrant) {
        self.attempt = nil
        guard let operation = queue.first else { return attempt.abandon() }
        history.attemptEnded(attempt)
        history.granted()
        if attempt.isParked { context.reporter.wokenUp() }
        perform(machine.attemptSucceeded(nodesWithoutEntry: attempt.nodesWithoutQueueEntry))
        serve(operation, with: HeldLease(grant, for: operation, context: context))
        // Operations that do not wait lost to this attempt, and fail. For shared locks and slots, each makes its own
        // attempt.
        guard machine.phase == .holding, queue.nonWaitingCount > 0 else { return }
        for operation in Array(queue.all) where !operation.waits { giveUp(operation) }
    }

    func attemptFailed(_ attempt: AcquireAttempt, _ reason: AcquireRound.Failure) {
        self.attempt = nil
        history.attemptEnded(attempt)
        guard attempt.isParked else { return attemptFailed(reason, attempt.findings) }
        // The lock was held when the attempt was parked, and a failure on the parking connections does not indicate an
        // outage.
        lane.attemptFailed()
        attemptFailed(.contended, AttemptFindings(holder: attempt.findings.holder))
    }

    private func attemptFailed(_ reason: AcquireRound.Failure, _ findings: AttemptFindings) {
        history.failed(with: findings)
        let now: Instant = context.now
        perform(
            machine.attemptFailed(
                reason,
                holder: findings.holder,
                mayBeSplit: findings.mayBeSplit,
                at: now,
                random: randomBits
            )
        )
        if let count = findings.conflictingSlotCount {
            let refused: [AcquireOperation] = Array(queue.all)
            for operation in refused { leave(operation) }
            return services.failures.fail(refused, agreedSlotCount: count, of: lock)
        }
        if reason == .contended {
            context.reporter.contended(lock.resource, isOfModule: queue.first?.terms.isOfModule != false)
        }
        if machine.isInOutage || queue.nonWaitingCount > 0 {
            for operation in queue.all.filter({ !keepsWaiting($0, at: now) }) { giveUp(operation) }
        }
        perform(machine.waitersReviewed(in: situation))
        guard reason == .quorumUnavailable, queue.count > 0 else { return }
        nodes.voters.reportQuarantineWait()
        nodes.reconnect()
    }

    private func keepsWaiting(_ operation: AcquireOperation, at now: Instant) -> Bool {
        guard operation.waits else {
            // An attempt for a shared lock or a slot counts only for the first operation.
            if lock.hasSingleHolder || operation === queue.first { operation.countFailedAttempt() }
            return machine.retriesSplitVote(
                attemptsLeft: context.configuration.maximumAttemptsWithoutWaiting - operation.failedAttemptCount,
                hasWaitingTasks: queue.count > queue.nonWaitingCount
            )
        }
        return machine.keepsWaitingTask(
            joined: operation.startTime,
            policy: context.configuration.outagePolicy(for: operation.wait),
            outlook: nodes.voters.quorumOutlook,
            at: now
        )
    }
}

// MARK: Queue replies and wake-ups

extension LockWaiters: QueueReceiver {
    func isCurrent(_ round: EnqueueRound) -> Bool { machine.hasQueueEntry(of: round) }

    func record(_ response: EnqueueRound.Response, from node: Int, in round: inout EnqueueRound) -> () -> Void {
        let actions: [WaitStateMachine.Action] = machine.enqueueResponded(
            response,
            by: node,
            in: &round,
            situation,
            random: randomBits
        )
        return { self.perform(actions) }
    }

    func received(_ wakeUp: QueueMember.WakeUp, from node: Int) {
        guard wakeUp.rank == 0 else { return perform(machine.hinted(rank: wakeUp.rank, in: situation)) }
        let actions: [WaitStateMachine.Action] = machine.woken(by: node, in: situation, random: randomBits)
        if actions.contains(.beginAttempt) {
            context.reporter.wokenUp()
            if lock.isExclusive { lane.recordWakeUp() }
        }
        perform(actions)
    }

    func subscribed(to node: Int) { perform(machine.subscribed(to: node, in: situation)) }

    func unsubscribed(from node: Int) {
        perform(machine.unsubscribed(from: node, at: context.now, random: randomBits))
    }
}
