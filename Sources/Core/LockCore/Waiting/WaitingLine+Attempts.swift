// SPDX-License-Identifier: Apache-2.0

/// Attempts: their beginning, their end, and which waiters stay when one has failed.
extension WaitingLine {
    /// What the nodes told an attempt of the holder that stands in its way.
    package struct Holder: Hashable, Sendable {
        /// The index of the name that is held.
        package var name: Int
        /// When its keys have expired, unless they are extended.
        package var expiry: Instant

        package init(name: Int = 0, expiry: Instant) {
            self.name = name
            self.expiry = expiry
        }
    }

    /// Whether waiting can bring a quorum back.
    package enum Outlook: Hashable, Sendable {
        /// Enough nodes will vote again at a known time, when their quarantine ends.
        case certain
        /// Nodes may come back.
        case open
        /// Too many nodes have been unreachable since the client started: an outage, or wrong addresses.
        case neverReached
        /// Too many nodes are out of reach for reasons that waiting does not mend.
        case hopeless
    }

    /// The nodes are being asked, as `beginAttempt` called for.
    package mutating func attemptBegan() {
        setbacks.holderExpiry = nil
        place?.wokenBy = []
        hintedLook = nil
    }

    /// No quorum can be asked yet, but nodes are being connected to or enrolled; both end by their own deadline.
    package mutating func attemptPostponed() {
        enter(.awaitingNodes)
    }

    /// Other nodes than before can be asked.
    package mutating func nodesChanged(in situation: Situation) -> [Action] {
        guard phase == .awaitingNodes else { return [] }
        enter(.idle)
        attemptOrClose(in: situation)
        return takeActions()
    }

    /// A quorum has granted the lock; `waiterServed` follows.
    ///
    /// - Parameter nodesWithoutPlace: the nodes that ended the place of this client with their grant.
    package mutating func attemptSucceeded(nodesWithoutPlace: NodeSet) -> [Action] {
        enter(rules.isForOneHolder ? .holding : .idle)
        setbacks.resetAfterGrant()
        hintedLook = nil
        if let place {
            self.place = nil
            actions.append(.leaveQueue(place.mayExist.subtracting(nodesWithoutPlace)))
        }
        return takeActions()
    }

    /// An attempt has failed.
    ///
    /// The driver asks which waiters stay, and then tells `waitersReviewed`.
    ///
    /// The pause begins first, so that no attempt begins when a waiter leaves.
    ///
    /// - Parameter mayBeSplit: whether some nodes granted. Then the nodes may have been divided between clients that
    ///   asked at the same moment, and none of these has the lock.
    package mutating func attemptFailed(
        _ reason: AcquireRound.Failure,
        holder: Holder? = nil,
        mayBeSplit: Bool = false,
        at now: Instant,
        chance: Chance
    ) -> [Action] {
        setbacks.note(reason, mayBeSplit: mayBeSplit, at: now)
        if !rules.hasQueues, reason == .contended { yieldPolicy.lastRival = now }
        if let holder { (setbacks.heldNameIndex, setbacks.holderExpiry) = (holder.name, holder.expiry) }
        backOff(at: now, chance: chance)
        return takeActions()
    }

    /// The attempt that is under way is worth nothing: its start was read from a clock that cannot be trusted.
    package mutating func attemptVoided(at now: Instant, chance: Chance) -> [Action] {
        guard phase == .attempting else { return [] }
        actions.append(.abandonAttempt)
        backOff(at: now, chance: chance)
        return takeActions()
    }

    /// Whether a patient waiter stays after a failed attempt: through contention always, through an outage for a while.
    ///
    /// - Parameters:
    ///   - joined: when it joined; an outage counts against a waiter from then on only.
    ///   - policy: for how long an outage is waited out.
    package mutating func keepsPatientWaiter(
        joined: Instant,
        policy: OutagePolicy,
        outlook: @autoclosure () -> Outlook,
        at now: Instant
    ) -> Bool {
        guard let outageBegan = setbacks.outageBegan else { return true }
        let outlook: Outlook = outlook()
        if outlook == .certain { setbacks.outageBegan = nil }
        return policy.tolerates(outlook, afterNanoseconds: max(outageBegan, joined).nanoseconds(until: now))
    }

    /// Whether a waiter that does not wait tries once more, because no client may have got the lock.
    ///
    /// Without that, a job that several hosts start at the same moment would now and then run on none of them.
    ///
    /// - Parameter hasPatientWaiters: whether a task of this client waits, which would get the lock first.
    package func keepsImpatientWaiter(attemptsLeft: Int, hasPatientWaiters: Bool) -> Bool {
        setbacks.last?.mayBeSplit == true && attemptsLeft > 0 && !hasPatientWaiters
    }

    /// The waiters that do not stay after a failed attempt have left.
    package mutating func waitersReviewed(in situation: Situation) -> [Action] {
        // A waiter that does not wait stays for split votes only, and needs no place.
        guard obstacle == .contended, let first = situation.first, first.isPatient else { return [] }
        takePlace(isEvenIfFree: first.isFair, in: situation)
        return takeActions()
    }

    /// Pauses before the next attempt, for longer each time.
    mutating func backOff(at now: Instant, chance: Chance) {
        var end = now.advanced(byNanoseconds: setbacks.nextPauseNanoseconds(random: chance()))
        // A holder that has crashed sends no message when its key expires.
        if let expiry = setbacks.holderExpiry, expiry > now { end = min(end, expiry) }
        enter(.pausing(until: end, then: .attempt))
    }

    /// Has the next attempt begin at once, but not within this event: a connection may be failing, which ends what it
    /// was sent one by one, and takes nothing new meanwhile.
    mutating func attemptSoon(at now: Instant) {
        enter(.pausing(until: now, then: .attempt))
    }
}
