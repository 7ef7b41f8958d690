// SPDX-License-Identifier: Apache-2.0

import DequeModule
import LockCore

/// Drives the `WaitingLine` of one lock: tells it what happens, and does what it says.
///
/// The line decides. The driver has what a value cannot have: the waiting tasks, the attempt, the lease and the timer.
final class LineDriver {
    let lock: LockKind
    let room: WaitingRoom
    let context: EngineContext
    var line: WaitingLine
    var waiters = WaiterQueue()
    /// The attempt that is under way for the first waiter.
    var attempt: AcquireAttempt?
    /// What the last attempt has left for the next one, and for errors.
    var carryOver = AttemptCarryOver()
    /// The lease that the line is holding or releasing.
    var lease: HeldLease?
    /// What the nodes know the place of the line by, while it has one.
    var place: PlaceIdentity?
    private var timer: (any LoopTimer)?
    /// Tells the timer that was set last from earlier ones: a timer whose call is on its way cannot be cancelled.
    private var timerCount = 0
    /// Where the next attempt is in the queue of the throttle.
    var throttling: Throttling = .notQueued

    enum Throttling { case notQueued, queued, starting }

    init(_ lock: LockKind, room: WaitingRoom, phase: WaitingLine.Phase = .idle) {
        self.lock = lock
        self.room = room
        context = room.context
        line = WaitingLine(
            rules: WaitingLine.Rules(
                quorum: context.quorum,
                hasQueues: context.profile.isStandard,
                turnNanoseconds: context.turnNanoseconds,
                seatCount: lock.seatCount,
                areWaitersWokenTogether: lock.isShared,
                isForOneHolder: lock.isForOneHolder,
                nameCount: lock.nameCount
            ),
            phase: phase
        )
    }

    var situation: WaitingLine.Situation {
        var situation: WaitingLine.Situation = WaitingLine.Situation(
            now: context.now,
            first: waiters.first?.asWaiter,
            subscribedNodes: room.wakeUps.subscribedNodes.intersection(room.nodes.sender.connectedNodes),
            isShuttingDown: context.isShuttingDown
        )
        // The end of a minimum hold stands in the owner token, and so must be known when the attempt is sent.
        situation.canPark =
            place != nil && lock.isExclusive && waiters.first?.terms.minimumHoldNanoseconds == nil
            && room.wakeUps.lane.isFree
        return situation
    }

    func chance() -> UInt64 { context.surroundings.randomBits() }

    /// Does what the line has called for.
    ///
    /// What is sent may fail at once, and so tell the line of the next event from here. The line puts such actions last.
    func perform(_ actions: [WaitingLine.Action]) {
        for action in actions {
            switch action {
            case .beginAttempt: beginAttempt()
            case .parkAttempt: if let operation = waiters.first { sendAttempt(for: operation, isParked: true) }
            case .abandonAttempt:
                if attempt?.isParked == true { room.wakeUps.lane.unpark() }
                attempt.take()?.abandon()
            case .refuseNewcomer: if let newcomer = waiters.last { room.giveUp(newcomer) }
            case .setTimer(let due): setTimer(at: due)
            case .cancelTimer: timer.take()?.cancel()
            case .makePlace(let name): makePlace(inQueueOf: lock.part(name))
            case .enqueue(let round): enqueue(round)
            case .leaveQueue(let nodes): leaveQueue(on: nodes)
            case .close:
                lease = nil
                room.close(self)
            }
        }
    }

    private func setTimer(at due: Instant) {
        timerCount += 1
        timer = context.surroundings.schedule(at: due) { [self, number = timerCount] in
            guard number == timerCount, timer.take() != nil else { return }
            perform(line.timerFired(in: situation))
        }
    }

    // MARK: Waiters

    func join(_ operation: AcquireOperation, turnOfOthers: Instant?) {
        waiters.append(operation, to: self)
        perform(line.waiterJoined(operation.asWaiter, turnOfOthers: turnOfOthers, in: situation))
    }

    /// Takes an operation out that does not get the lock; the line goes on without it.
    func leave(_ operation: AcquireOperation) {
        let wasFirst = waiters.first === operation
        remove(operation)
        // The attempt goes on for the next waiter, if both asked for the same.
        let isAttemptWanted = !wasFirst || waiters.first?.terms.areAlike(operation.terms) == true
        perform(line.waiterLeft(isAttemptWanted: isAttemptWanted, in: situation))
    }

    /// Gives the first waiter its lease.
    func serve(_ operation: AcquireOperation, with lease: HeldLease) {
        lease.line = self
        room.keeper.keep(lease, for: operation, at: context.now)
        if line.phase == .holding { self.lease = lease }
        let completion: AcquireOperation.Completion? = operation.completion.take()
        remove(operation)
        perform(line.waiterServed(in: situation))
        completion?.resume(returning: lease)
    }

    private func remove(_ operation: AcquireOperation) {
        operation.deadlineTimer.take()?.cancel()
        waiters.remove(operation)
    }

    // MARK: The lease

    /// The lease by which this client has the lock alone; until it ends, there is nothing to ask the nodes.
    var holder: HeldLease? { line.phase == .holding ? lease : nil }

    /// The lease is lost, or another process may end it.
    func leaseEnded(_ lease: HeldLease) {
        guard lease === holder else { return }
        lease.refuseHandOver()
        self.lease = nil
        perform(line.leaseEnded(in: situation, chance: chance))
    }

    func releaseBegan(of lease: HeldLease) {
        guard lease === holder else { return }
        lease.refuseHandOver()
        perform(line.releaseBegan(granted: lease.footprint.start, in: situation, chance: chance))
    }

    func releaseAnswered(of lease: HeldLease, turnOfOthers: Instant?) {
        guard lease === self.lease else { return }
        self.lease = nil
        if turnOfOthers == nil { carryOver.noteEnd(of: lease) }
        perform(line.releaseAnswered(turnOfOthers: turnOfOthers, in: situation))
    }

}
