// SPDX-License-Identifier: Apache-2.0

/// The rules of the counter from which a node takes the fencing tokens of one lock.
///
/// A counter with an explicit life expires that long after its creation. An automatic life is a few minutes, and each use that finds
/// the counter a refresh interval behind the clock advances it to the clock and restarts the life. Other uses need no extra call.
package enum TokenCounter {
    /// What a counter begins with where it was lost.
    package struct Seeding: Sendable {
        /// What the clock of one node says, as the client knows it, in microseconds since 1970.
        package var proposedMicroseconds: Int64
        /// How far that may be from the clock of the node which is asked, before the latter counts.
        package var toleranceMicroseconds: Int64
        /// How long the new counter lives.
        package var lifeMilliseconds = TokenCounter.lifeMilliseconds
        package var isAutomatic: Bool = false

        /// A counter below this is refreshed; 0 with an explicit life.
        package var refreshBelowMicroseconds: Int64 {
            isAutomatic ? max(1, proposedMicroseconds - refreshMicroseconds(life: lifeMilliseconds)) : 0
        }

        /// The life of a counter that is repaired, or far ahead of the clock.
        var longLifeMilliseconds: Int64 { isAutomatic ? TokenCounter.lifeMilliseconds : lifeMilliseconds }

        /// The life of a counter, from when the clock has passed it.
        package func lifeMilliseconds(leadMicroseconds lead: Int64) -> Int64 {
            lead > refreshMicroseconds(life: lifeMilliseconds) ? longLifeMilliseconds : lifeMilliseconds
        }
    }

    /// A fifth of an automatic life, which is given in milliseconds.
    static func refreshMicroseconds(life: Int64) -> Int64 { life * 200 }

    /// How many tokens one grant takes, as a rule: the first is that of the grant, the others are for tasks of the same
    /// client that the lock is handed over to.
    package static let tokensPerGrant: Int64 = 16

    /// How many tokens one grant takes at most.
    static let mostTokensPerGrant: Int64 = 256

    /// A time before every enrolment, in microseconds; a lower counter counts as lost.
    package static let earliestSeed: Int64 = 1_000_000_000_000_000

    /// The part of an automatic life that does not depend on the maximum TTL.
    static let idleMilliseconds: Int64 = 240_000

    /// The life of the high-water mark's copy, which must expire well before any counter.
    static let recentMarkLifeMilliseconds: Int64 = idleMilliseconds / 2

    /// The longest life of a counter that is not ahead of the clock: 7 days.
    package static let lifeMilliseconds: Int64 = 604_800_000

    /// For so long at least, a counter stays that was raised, so that it is there for the next grant.
    package static let shortestLifeMilliseconds: Int64 = 60_000

    /// How long a counter lives that was raised to a token.
    ///
    /// A counter that is ahead of the time lives until the time, which a new counter begins with, has surely passed it.
    /// A counter that is behind ends before it is two lives behind, however often it is raised: stores may forget
    /// tokens that are older than any that is granted.
    ///
    /// - Parameter microseconds: the time of the nodes.
    package static func lifeMilliseconds(raisedTo token: Int64, at microseconds: Int64, life: Int64) -> Int64 {
        let lead = (token - microseconds) / 1_000
        return lead > 0 ? life + lead : min(life, max(2 * life + lead, shortestLifeMilliseconds))
    }
}

extension RedlockConfiguration {
    /// Long enough for a counter to outlast a refresh interval before a grant, another one after it, and a TTL.
    var automaticCounterLifeMilliseconds: Int64 {
        simulatedCounterLifeMilliseconds
            ?? min(TokenCounter.idleMilliseconds + 2 * maximumTTL.milliseconds, TokenCounter.lifeMilliseconds)
    }
}
