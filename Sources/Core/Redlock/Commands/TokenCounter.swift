// SPDX-License-Identifier: Apache-2.0

/// The rules of the counter from which a node takes the fencing tokens of one lock.
package enum TokenCounter {
    /// What a counter begins with where it was lost.
    package struct Seeding: Sendable {
        /// What the clock of one node says, as the client knows it, in microseconds since 1970.
        package var proposedMicroseconds: Int64
        /// How far that may be from the clock of the node which is asked, before the latter counts.
        package var toleranceMicroseconds: Int64
        /// How long the new counter lives.
        package var lifeMilliseconds = TokenCounter.lifeMilliseconds
    }

    /// How many tokens one grant takes, as a rule: the first is that of the grant, the others are for tasks of the same
    /// client that the lock is handed over to.
    package static let tokensPerGrant: Int64 = 16

    /// How many tokens one grant takes at most.
    static let mostTokensPerGrant: Int64 = 256

    /// How long a counter lives that is not raised, unless the client asks for less: 7 days, so that names which come
    /// and go leave nothing behind.
    package static let lifeMilliseconds: Int64 = 604_800_000

    /// For so long at least, a counter stays that was raised, so that it is there for the next grant.
    private static let shortestLifeMilliseconds: Int64 = 60_000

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
