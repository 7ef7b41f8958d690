// SPDX-License-Identifier: Apache-2.0

/// The start and end of attempts, and the rules for which waiters stay after a failure.
extension WaitStateMachine {
    /// The current holder of the lock, as the nodes reported it to a failed attempt.
    package struct Holder: Hashable, Sendable {
        /// The index of the name that is held.
        package var nameIndex: Int
        /// The time at which the holder's keys expire, unless they are extended.
        package var expiry: Instant

        package init(nameIndex: Int = 0, expiry: Instant) {
            self.nameIndex = nameIndex
            self.expiry = expiry
        }
    }

    /// Whether waiting can bring a quorum back.
    package enum QuorumOutlook: Hashable, Sendable {
        /// Enough nodes will vote again at a known time, when their quarantine ends.
        case recoveryScheduled
        /// Nodes may come back.
        case mayRecover
        /// Too many nodes have been unreachable since the client started: an outage, or wrong addresses.
        case neverReached
        /// Too many nodes are unavailable for reasons that waiting does not fix.
        case unrecoverable
    }

    /// Records that the attempt requested by `beginAttempt` or `parkAttempt` was sent.
    package mutating func attemptBegan() {
        failures.holderExpiry = nil
        queueEntry?.wokenBy = []
        pollDeadline = nil
    }

    /// Postpones the attempt while nodes are connecting or being enrolled; both have their own deadlines.
    package mutating func attemptPostponed() {
        enter(.awaitingNodes)
    }

    /// Handles a change in the set of available nodes.
    package mutating func nodesChanged(in situation: Situation) -> [Action] {
        guard phase == .awaitingNodes else { return [] }
        enter(.idle)
        attemptOrClose(in: situation)
        return takeActions()
    }

    /// Handles a grant by a quorum; the caller must call `waiterServed` next.
    ///
    /// - Parameter nodesWithoutEntry: the nodes that removed this client's queue entry when they granted.
    package mutating func attemptSucceeded(nodesWithoutEntry: NodeSet) -> [Action] {
        enter(rules.hasSingleHolder ? .holding : .idle)
        failures.resetAfterGrant()
        pollDeadline = nil
        cancelReservation()
        if let queueEntry {
            self.queueEntry = nil
            actions.append(.leaveQueue(queueEntry.mayExistOn.subtracting(nodesWithoutEntry)))
        }
        return takeActions()
    }

    /// Handles a failed attempt.
    ///
    /// The caller then checks which waiters stay, and calls `waitersReviewed`.
    ///
    /// The pause begins first, so that no attempt begins when a waiter leaves.
    ///
    /// - Parameter mayBeSplit: whether some nodes granted. The votes may then be split between concurrent clients, so
    ///   that none has the lock.
    package mutating func attemptFailed(
        _ reason: AcquireRound.Failure,
        holder: Holder? = nil,
        mayBeSplit: Bool = false,
        at now: Instant,
        random: RandomSource
    ) -> [Action] {
        if let holder, let awaited = queueEntry?.nameIndex, holder.nameIndex != awaited, reason == .contended {
            reservation.nameBecameFree(awaited, whileHeld: holder.nameIndex, nameCount: rules.nameCount, at: now)
        }
        failures.record(reason, mayBeSplit: mayBeSplit, at: now)
        if !rules.hasQueues, reason == .contended { yieldPolicy.lastContention = now }
        if let holder {
            failures.heldNameIndex = holder.nameIndex
            failures.holderExpiry = holder.expiry
        }
        backOff(at: now, random: random)
        return takeActions()
    }

    /// Abandons the attempt in progress, because its start time came from an unreliable clock.
    package mutating func attemptVoided(at now: Instant, random: RandomSource) -> [Action] {
        guard phase == .attempting else { return [] }
        actions.append(.abandonAttempt)
        backOff(at: now, random: random)
        return takeActions()
    }

    /// Returns whether a waiting task stays after a failed attempt: always under contention, and for a limited time in
    /// an outage.
    ///
    /// - Parameters:
    ///   - joined: the time at which the waiter joined; only the outage since then counts.
    ///   - policy: the limit on waiting through an outage.
    package mutating func keepsWaitingTask(
        joined: Instant,
        policy: OutagePolicy,
        outlook: @autoclosure () -> QuorumOutlook,
        at now: Instant
    ) -> Bool {
        guard let outageBegan = failures.outageBegan else { return true }
        let outlook: QuorumOutlook = outlook()
        if outlook == .recoveryScheduled { failures.outageBegan = nil }
        return policy.tolerates(outlook, afterNanoseconds: max(outageBegan, joined).nanoseconds(until: now))
    }

    /// Whether the attempts are failing for lack of a quorum; otherwise, `keepsWaitingTask` is true for every task.
    package var isInOutage: Bool { failures.outageBegan != nil }

    /// Returns whether a task that does not wait retries, because the votes may have been split between clients.
    ///
    /// Otherwise, a job that several hosts start at the same moment would occasionally run on none of them.
    ///
    /// - Parameter hasWaitingTasks: whether another task of this client waits, and would get the lock first.
    package func retriesSplitVote(attemptsLeft: Int, hasWaitingTasks: Bool) -> Bool {
        failures.last?.mayBeSplit == true && attemptsLeft > 0 && !hasWaitingTasks
    }

    /// Queues the first remaining waiter, after the caller has removed those that give up on a failed attempt.
    package mutating func waitersReviewed(in situation: Situation) -> [Action] {
        // A task that does not wait stays only to retry a split vote, and needs no queue entry.
        guard failureReason == .contended, let first = situation.first, first.waits else { return [] }
        // This precedes leaving the previous queue, which wakes the next waiter for that name.
        renewReservation(at: situation.now)
        joinQueue(enqueuesIfFree: first.isFair, in: situation)
        return takeActions()
    }

    /// Pauses before the next attempt, with exponential backoff.
    mutating func backOff(at now: Instant, random: RandomSource) {
        var end = now.advanced(byNanoseconds: failures.nextBackoffNanoseconds(random: random()))
        // A holder that has crashed sends no message when its key expires.
        if let expiry = failures.holderExpiry, expiry > now { end = min(end, expiry) }
        enter(.pausing(until: end, then: .attempt))
    }

    /// Schedules the next attempt to begin immediately after the current event.
    ///
    /// It must not begin during the event, because a closing connection may still be failing its commands one by one,
    /// and accepts no new ones.
    mutating func attemptSoon(at now: Instant) {
        enter(.pausing(until: now, then: .attempt))
    }
}
