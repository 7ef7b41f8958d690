// SPDX-License-Identifier: Apache-2.0

/// What a client does for its tasks that want one lock: when it asks the nodes, waits in their queues, or pauses.
///
/// The nodes are asked only for the first waiter, however many wait. A line is open as long as a task waits, or the
/// client holds the lock alone.
///
/// The line is a value: one method for each event, and actions come out. Its driver keeps the waiters, and performs the
/// actions in their order. No promise of a lock depends on it: a wake-up is a hint, and every pause ends by a timer.
///
///     idle ──► attempting ──granted──► holding ──► releasing ──► givingWay
///               │   ▲  ▲                                             │
///        failed │   │  └────────── free, or woken ─────────┐         │ time to look
///               ▼   │ woken, or time to ask                │         ▼
///              pausing ──────────── time to look ────────► looking ◄─┘
///                 ▲                                        │
///                 └───────────────── held ─────────────────┘
///
/// Not drawn: `awaitingNodes`, before an attempt that has no quorum to ask yet; `closed`, after the last task has left.
package struct WaitingLine: Hashable, Sendable {
    /// What the line waits for.
    ///
    /// In each phase but the first and the last, an event is sure to come.
    package enum Phase: Hashable, Sendable {
        /// Nothing is under way: before the first waiter, between two events, and during a shutdown.
        case idle
        /// For the first connections, or for nodes that are being enrolled.
        case awaitingNodes
        /// For the decision about an attempt.
        case attempting
        /// For the end of the lease by which this client has the lock alone.
        case holding
        /// For the answers to its own release, which tell whether another client was woken.
        case releasing
        /// For the timer; a new waiter may end the pause.
        case pausing(until: Instant, then: Step)
        /// For the timer, as other clients are to have the lock first; a new waiter does not end this pause.
        case givingWay(until: Instant, then: Step)
        /// For the answers to the round of this number, which asks whether the lock is free.
        case looking(round: Int)
        /// No task waits or holds. The next task waits in a new line.
        case closed
    }

    /// What follows a pause.
    package enum Step: Hashable, Sendable {
        /// Ask for the lock.
        case attempt
        /// Ask whether the lock is free, and renew the place in the queues.
        case look
    }

    /// What the driver is to do.
    package enum Action: Hashable, Sendable {
        /// Ask the nodes for the first waiter. Tell `attemptBegan`; if there is no quorum to ask, `attemptPostponed` or
        /// `attemptFailed`.
        case beginAttempt
        /// Send a fair attempt for the first waiter, which the nodes hold back until it is its turn. Tell `attemptBegan`.
        case parkAttempt
        /// Release what the attempt may have set; its decision is not wanted.
        case abandonAttempt
        /// Tell the waiter that has just joined that the lock is held.
        case refuseNewcomer
        /// Tell `timerFired` at the instant.
        case setTimer(Instant)
        case cancelTimer
        /// Make a place for the first waiter, in the queue of the name with this index.
        case makePlace(name: Int)
        /// Send the place to the nodes of the round, and tell `placeAnswered` for each.
        case enqueue(PlaceRound)
        /// Give the place up on these nodes, and forget it.
        case leaveQueue(NodeSet)
        /// Forget the line.
        case close
    }

    /// What stays the same as long as the line is open.
    package struct Rules: Hashable, Sendable {
        package var quorum: Quorum
        /// Whether the nodes keep queues and wake waiters; in the compatible profile they do not.
        package let hasQueues: Bool
        /// How long a woken client has to take the lock, before the next one looks.
        package let turnNanoseconds: Int64
        /// How many waiters may get the lock at once when its holders have died.
        package let seatCount: Int
        /// Whether one release wakes all waiters, as it does readers.
        package let areWaitersWokenTogether: Bool
        /// Whether the next waiter waits for the end of this client's own lease, and may take the lock over from it.
        package let isForOneHolder: Bool
        /// How many names are locked together.
        package let nameCount: Int

        package init(
            quorum: Quorum,
            hasQueues: Bool,
            turnNanoseconds: Int64,
            seatCount: Int = 1,
            areWaitersWokenTogether: Bool = false,
            isForOneHolder: Bool = true,
            nameCount: Int = 1
        ) {
            self.quorum = quorum
            self.hasQueues = hasQueues
            self.turnNanoseconds = turnNanoseconds
            self.seatCount = seatCount
            self.areWaitersWokenTogether = areWaitersWokenTogether
            self.isForOneHolder = isForOneHolder
            self.nameCount = nameCount
        }
    }

    /// What the line must know of a waiter.
    package struct Waiter: Hashable, Sendable {
        /// Whether it is willing to wait for a holder.
        ///
        /// If not, it takes what one attempt brings.
        package let isPatient: Bool
        /// Whether it wants the lock in the order in which all clients asked for it.
        package let isFair: Bool

        package init(isPatient: Bool = true, isFair: Bool = false) {
            self.isPatient = isPatient
            self.isFair = isFair
        }
    }

    /// How things stand behind an event.
    package struct Situation: Hashable, Sendable {
        package var now: Instant
        /// The waiter at the front of the line; nil if none waits.
        package var first: Waiter?
        /// The nodes that can be asked, and whose wake-ups arrive.
        package var subscribedNodes: NodeSet
        package var isShuttingDown: Bool
        /// Whether an attempt can be parked at the nodes now.
        package var canPark: Bool = false

        package init(now: Instant, first: Waiter?, subscribedNodes: NodeSet, isShuttingDown: Bool = false) {
            self.now = now
            self.first = first
            self.subscribedNodes = subscribedNodes
            self.isShuttingDown = isShuttingDown
        }
    }

    /// Random bits for the length of a pause; called only if a pause begins.
    package typealias Chance = () -> UInt64

    package var rules: Rules
    package internal(set) var phase = Phase.idle
    /// The place of the client in the queues of the nodes, while it has one.
    package internal(set) var place: QueuePlace?
    /// What is known of the attempts that failed since the last grant.
    var setbacks = Setbacks()
    /// Used only without queues.
    var yieldPolicy: YieldPolicy = YieldPolicy()
    /// When to look at the latest, as a message has said since the last look or attempt.
    var hintedLook: Instant?
    /// Whether the attempt that is under way is parked.
    var isParked: Bool = false
    /// How many rounds have sent a place.
    var roundCount = 0
    /// What the event at hand has called for so far.
    var actions: [Action] = []

    /// A line that its first waiter is about to join, or that takes over an attempt or a lease.
    package init(rules: Rules, phase: Phase = .idle) {
        (self.rules, self.phase) = (rules, phase)
    }

    /// Why the waiters have not got the lock yet; nil if that is not known.
    package var obstacle: AcquireRound.Failure? { phase == .holding ? .contended : setbacks.last?.reason }

    /// Of several names, the index of the name that was held when the nodes were last asked.
    package var heldNameIndex: Int? { setbacks.heldNameIndex }
}

// MARK: Waiters come and go

extension WaitingLine {
    /// For so long, a waiter that does not wait is refused by what the last look found.
    private static let trustInLookNanoseconds: Int64 = 200_000_000

    /// A waiter has joined the end of the line.
    ///
    /// - Parameter turnOfOthers: until when the clients that a release of this client woke are to go first.
    package mutating func waiterJoined(
        _ waiter: Waiter,
        turnOfOthers: Instant? = nil,
        in situation: Situation
    ) -> [Action] {
        if !waiter.isPatient {
            if isKnownToBeHeld(at: situation.now) { return [.refuseNewcomer] }
            if isCountingOnWakeUp { enter(.idle) }
        } else if phase == .idle, let turnOfOthers, turnOfOthers > situation.now {
            setbacks.note(.contended, at: situation.now)
            giveWay(until: turnOfOthers, in: situation)
        } else {
            shortenPause(in: situation)
        }
        attemptOrClose(in: situation)
        return takeActions()
    }

    /// A waiter has left without the lock: it was cancelled or refused, or its time is over.
    ///
    /// - Parameter isAttemptWanted: whether an attempt that is under way would serve the waiter that is first now.
    package mutating func waiterLeft(isAttemptWanted: Bool, in situation: Situation) -> [Action] {
        if phase == .attempting, !isAttemptWanted {
            actions.append(.abandonAttempt)
            enter(.idle)
        }
        attemptOrClose(in: situation)
        return takeActions()
    }

    /// The first waiter has left with the lock, which the nodes granted or its last holder handed over.
    package mutating func waiterServed(in situation: Situation) -> [Action] {
        attemptOrClose(in: situation)
        // Fair means among the tasks of all clients: the next one of this client stands in the queues meanwhile.
        if phase == .holding, situation.first?.isFair == true { takePlace(isEvenIfFree: true, in: situation) }
        return takeActions()
    }

    /// Whether the lock is held, or an earlier waiter would get it first, so that there is nothing to try.
    private func isKnownToBeHeld(at now: Instant) -> Bool {
        guard obstacle == .contended, phase != .idle, phase != .attempting || isParked else { return false }
        return !isCountingOnWakeUp || setbacks.age(at: now) < Self.trustInLookNanoseconds
    }

    private var isCountingOnWakeUp: Bool {
        switch phase {
        case .pausing(_, then: .look), .looking: true
        default: false
        }
    }

    /// Ends a pause for a new waiter, which may not have the time, unless what is known is fresh.
    ///
    /// For a client in the queues it is fresh for longer: the client would have been woken.
    private mutating func shortenPause(in situation: Situation) {
        guard case .pausing(_, let step) = phase else { return }
        let freshNanoseconds: Int64 = step == .attempt ? 10_000_000 : 1_000_000_000
        guard setbacks.age(at: situation.now) >= freshNanoseconds else { return }
        enter(.idle)
        take(step, in: situation)
    }
}

// MARK: Timers

extension WaitingLine {
    /// The timer that was set last has fired.
    package mutating func timerFired(in situation: Situation) -> [Action] {
        guard let step = pause?.step else { return [] }
        phase = .idle
        take(step, in: situation)
        return takeActions()
    }

    /// The end of the pause that the line is in, and what follows it.
    var pause: (end: Instant, step: Step)? {
        switch phase {
        case .pausing(let end, let step), .givingWay(let end, let step): (end, step)
        default: nil
        }
    }

    private mutating func take(_ step: Step, in situation: Situation) {
        switch step {
        case .attempt: attemptOrClose(in: situation)
        case .look: look(in: situation)
        }
    }
}

// MARK: What all events share

extension WaitingLine {
    /// Begins an attempt if a task waits and nothing else is under way; closes the line if no task needs it.
    mutating func attemptOrClose(in situation: Situation) {
        if situation.first != nil {
            guard phase == .idle, !situation.isShuttingDown else { return }
            enter(.attempting)
            actions.append(.beginAttempt)
        } else if phase == .holding {
            leaveQueue()
        } else if phase != .closed {
            enter(.closed)
            leaveQueue()
            actions.append(.close)
        }
    }

    /// The timer goes with the phase: it runs in a pause, and only then.
    mutating func enter(_ next: Phase) {
        if pause != nil { actions.append(.cancelTimer) }
        (phase, isParked) = (next, false)
        if let end = pause?.end { actions.append(.setTimer(end)) }
    }

    mutating func takeActions() -> [Action] {
        defer { actions = [] }
        return actions
    }
}
