// SPDX-License-Identifier: Apache-2.0

/// What becomes of the waiters when their own client no longer holds the lock.
extension WaitingLine {
    /// The lease is lost, or another process may end it.
    ///
    /// The waiters ask the nodes, where the key may still be.
    package mutating func leaseEnded(in situation: Situation, chance: Chance) -> [Action] {
        guard phase == .holding else { return [] }
        if vacate(in: situation) { backOff(at: situation.now, chance: chance) }
        return takeActions()
    }

    /// The client releases the lock, and lets other clients try before its own waiters.
    ///
    /// Nodes with queues tell whether the release wakes a client: `releaseAnswered` follows. Without queues,
    /// `YieldPolicy` decides.
    ///
    /// - Parameter granted: when the nodes were asked for the lock that is released.
    package mutating func releaseBegan(granted: Instant, in situation: Situation, chance: Chance) -> [Action] {
        guard phase == .holding else { return [] }
        guard vacate(in: situation) else { return takeActions() }
        if !rules.hasQueues,
            let length = yieldPolicy.pauseNanoseconds(afterHoldFrom: granted, to: situation.now, chance: chance)
        {
            enter(.givingWay(until: situation.now.advanced(byNanoseconds: length), then: .attempt))
        } else {
            enter(.releasing)
        }
        return takeActions()
    }

    /// A quorum has answered the release, or no more answers can come.
    ///
    /// - Parameter turnOfOthers: until when the client that the release woke is to go first; nil if it woke none.
    package mutating func releaseAnswered(turnOfOthers: Instant?, in situation: Situation) -> [Action] {
        guard phase == .releasing else { return [] }
        // The release may have woken this very client, which had a place for a fair waiter.
        if let turnOfOthers, place?.isWoken(in: rules.quorum) != true {
            giveWay(until: turnOfOthers, in: situation)
        } else {
            attemptSoon(at: situation.now)
        }
        return takeActions()
    }

    /// Waits in the queues until the other clients have had their turn.
    mutating func giveWay(until end: Instant, in situation: Situation) {
        enter(.givingWay(until: end, then: .look))
        if place == nil { takePlace(isEvenIfFree: true, in: situation) }
    }

    /// Ends the holding; tells whether a task waits.
    private mutating func vacate(in situation: Situation) -> Bool {
        enter(.idle)
        guard situation.first != nil else {
            attemptOrClose(in: situation)
            return false
        }
        setbacks.note(.contended, at: situation.now)
        setbacks.holderExpiry = nil
        setbacks.resetPause()
        return true
    }
}
