// SPDX-License-Identifier: Apache-2.0

/// Waiting in the queues of the nodes, so that a release wakes the client that is to have the lock next.
///
/// A client has one place for each lock, whatever the number of its tasks. A wake-up may be lost: then the timer of
/// `nextLook` has the client look for itself.
extension WaitingLine {
    /// When a client looks for itself that should have been woken: between these.
    package static let fallbackNanoseconds: Range<Int64> = 4_000_000_000..<6_000_000_000

    /// After which time the nodes take a client for gone that did not look.
    package static let placeLifeNanoseconds = 2 * fallbackNanoseconds.upperBound

    /// How many waiters at the front of a queue look when the holder's key has expired, one after the other.
    private static let expiryWatcherCount = 4

    // MARK: Places

    /// Takes a place for the first waiter, or renews it.
    ///
    /// - Parameter isEvenIfFree: whether to take it even if the lock is free, as another client is about to take the lock.
    mutating func takePlace(isEvenIfFree: Bool, in situation: Situation) {
        guard rules.hasQueues, !situation.isShuttingDown, let name = rules.nameCount == 1 ? 0 : heldNameIndex else {
            return
        }
        if place?.name != name {
            leaveQueue()
            place = QueuePlace(name: name, firstRound: roundCount + 1)
            actions.append(.makePlace(name: name))
        }
        enqueue(on: situation.subscribedNodes, isEvenIfFree: isEvenIfFree)
    }

    /// Gives the place up without the lock.
    ///
    /// A node that had woken this client wakes the next one.
    mutating func leaveQueue() {
        guard let place else { return }
        self.place = nil
        actions.append(.leaveQueue(place.sentTo))
    }

    private mutating func enqueue(on nodes: NodeSet, isEvenIfFree: Bool = false) {
        guard let place, !nodes.isEmpty else { return }
        roundCount += 1
        self.place?.sentTo = place.sentTo.union(nodes)
        self.place?.mayExist = place.mayExist.union(nodes)
        let round = PlaceRound(number: roundCount, nodes: nodes, isEvenIfFree: isEvenIfFree, wokenBefore: place.wokenBy)
        actions.append(.enqueue(round))
    }

    /// Whether the place that a round sends is still that of this line.
    package func hasPlace(of round: PlaceRound) -> Bool {
        place.map { round.number >= $0.firstRound } ?? false
    }

    /// A node has answered a round, or will not.
    ///
    /// The last answer decides what follows.
    package mutating func placeAnswered(
        _ answer: PlaceRound.Answer,
        by node: Int,
        in round: inout PlaceRound,
        _ situation: Situation,
        chance: Chance
    ) -> [Action] {
        round.count(answer, by: node)
        guard hasPlace(of: round) else { return [] }
        place?.note(answer, by: node, in: round, isSubscribed: situation.subscribedNodes.contains(node))
        guard round.isComplete else { return [] }
        if phase == .looking(round: round.number) {
            lookEnded(round, at: situation.now, chance: chance)
        } else if pause != nil, round.number == roundCount {
            // Only the newest round counts: one node may have answered late what the others said long before.
            placeConfirmed(round, at: situation.now, chance: chance)
            if round.rank < Self.expiryWatcherCount, !round.heldOn.isEmpty { park(in: situation) }
        }
        return takeActions()
    }

    /// Counts on a wake-up in place of the next attempt, if one will come: of a lock that is free, none comes.
    private mutating func placeConfirmed(_ round: PlaceRound, at now: Instant, chance: Chance) {
        guard learnWhetherHeld(from: round, at: now), isSureToBeWoken, case .pausing(let end, let step) = phase else {
            return
        }
        let next = nextLook(rank: round.rank, at: now, chance: chance)
        if step == .attempt || next < end { enter(.pausing(until: next, then: .look)) }
    }

    private mutating func learnWhetherHeld(from round: PlaceRound, at now: Instant) -> Bool {
        if let life = round.lifeNanoseconds(in: rules.quorum) {
            setbacks.holderExpiry = now.advanced(byNanoseconds: life)
        }
        guard round.heldOn.count > rules.quorum.nodesThatMayFail else { return false }
        setbacks.note(.contended, at: now)
        return true
    }

    /// Whether so many nodes keep the place that every release on a quorum wakes the client.
    private var isSureToBeWoken: Bool { (place?.keptBy.count ?? 0) > rules.quorum.nodesThatMayFail }

    /// Sends the attempt ahead for a waiter that is near the front, which saves the round trip after its wake-up.
    private mutating func park(in situation: Situation) {
        guard situation.canPark, !situation.isShuttingDown, situation.first?.isPatient == true, pause != nil,
            isSureToBeWoken
        else { return }
        enter(.attempting)
        isParked = true
        actions.append(.parkAttempt)
    }

    // MARK: Looking

    /// Asks whether the lock is free, without taking it, and renews the place; with too few nodes for that, makes an attempt.
    mutating func look(in situation: Situation) {
        guard place != nil, situation.subscribedNodes.count > rules.quorum.nodesThatMayFail else {
            return attemptOrClose(in: situation)
        }
        hintedLook = nil
        enqueue(on: situation.subscribedNodes)
        enter(.looking(round: roundCount))
    }

    private mutating func lookEnded(_ round: PlaceRound, at now: Instant, chance: Chance) {
        guard learnWhetherHeld(from: round, at: now) else {
            if place?.wokenBy.isEmpty == true { setbacks.noteMissedWakeUp() }
            return attemptSoon(at: now)
        }
        place?.wokenBy = []
        guard isSureToBeWoken else { return backOff(at: now, chance: chance) }
        enter(.pausing(until: nextLook(rank: round.rank, at: now, chance: chance), then: .look))
    }

    /// When a client that counts on a wake-up looks for itself: after the fallback time, when a message has asked for
    /// it, or when the holder's key has expired.
    ///
    /// - Parameter rank: how many clients wait before this one.
    private mutating func nextLook(rank: Int64, at now: Instant, chance: Chance) -> Instant {
        let fallback = Self.fallbackNanoseconds.lowerBound + Int64(chance() % UInt64(Self.fallbackNanoseconds.count))
        // If holders wake no waiter, this client looks more often: each missed wake-up halves the time.
        var next = now.advanced(byNanoseconds: fallback >> setbacks.missedWakeUps)
        if let hint = hintedLook.take() { next = min(next, hint) }
        // The slots of a process that has died are all free at the same moment.
        let watcherCount = max(Self.expiryWatcherCount, rules.seatCount)
        guard let expiry = setbacks.holderExpiry, rank < watcherCount else { return next }
        return min(next, max(expiry, now).advanced(byNanoseconds: (2 + rank * 10) * 1_000_000))
    }

    /// Looks within a while, if that was not going to happen sooner.
    private mutating func lookSoon(withinNanoseconds delay: Int64, at now: Instant) {
        let due = now.advanced(byNanoseconds: delay)
        // Kept also where something comes sooner: an answer that is on its way may put that off.
        hintedLook = min(hintedLook ?? due, due)
        if let end = pause?.end, due < end { enter(.pausing(until: due, then: .look)) }
    }

    // MARK: Messages of the nodes

    /// A node says that the lock was released there, and that it is this client's turn.
    package mutating func woken(by node: Int, in situation: Situation, chance: Chance) -> [Action] {
        // Waiting readers are woken together, and only the first of them has left the queue by that.
        place?.noteWakeUp(by: node, mayStayQueued: rules.areWaitersWokenTogether)
        guard let place, pause != nil || isLooking else { return [] }
        if place.isWoken(in: rules.quorum) {
            setbacks.noteWakeUp()
            enter(.idle)
            attemptOrClose(in: situation)
        } else {
            // The messages of the other nodes may come in a moment. Or a client that did not get the lock has released
            // it on a few nodes only; then all woken clients look at different times.
            lookSoon(withinNanoseconds: setbacks.nextPauseNanoseconds(random: chance()), at: situation.now)
        }
        return takeActions()
    }

    /// A node says that it has woken another client, and that so many clients have their turn before this one.
    package mutating func hinted(rank: Int64, in situation: Situation) -> [Action] {
        guard place != nil, phase != .holding else { return [] }
        lookSoon(withinNanoseconds: rank * rules.turnNanoseconds, at: situation.now)
        park(in: situation)
        return takeActions()
    }

    /// The wake-ups of a node arrive from now on.
    package mutating func subscribed(to node: Int, in situation: Situation) -> [Action] {
        if isLooking {
            // The answer of the node may be from before a wake-up that did not arrive, and that ended the place.
            lookSoon(withinNanoseconds: 0, at: situation.now)
        } else if phase != .attempting {
            enqueue(on: situation.subscribedNodes.intersection([node]))
        }
        return takeActions()
    }

    /// The wake-ups of a node do not arrive any more.
    package mutating func unsubscribed(from node: Int, at now: Instant, chance: Chance) -> [Action] {
        place?.keptBy.remove(node)
        guard case .pausing(_, then: .look) = phase, !isSureToBeWoken else { return [] }
        setbacks.resetPause()
        backOff(at: now, chance: chance)
        return takeActions()
    }

    private var isLooking: Bool {
        if case .looking = phase { true } else { false }
    }
}
