// SPDX-License-Identifier: Apache-2.0

/// What a waiting line has learnt since its last grant about why it does not have the lock.
struct Setbacks: Hashable, Sendable {
    struct Setback: Hashable, Sendable {
        let reason: AcquireRound.Failure
        let mayBeSplit: Bool
        let time: Instant
    }

    private static let firstPauseNanoseconds: Int64 = 10_000_000
    private static let longestPauseNanoseconds: Int64 = 200_000_000
    private static let mostMissedWakeUps = 5

    private(set) var last: Setback?
    /// Since when attempts have failed for want of a quorum.
    var outageBegan: Instant?
    /// When the keys that stand in the way have expired, unless they are extended.
    var holderExpiry: Instant?
    /// The index of the name that was held when the nodes were last asked.
    var heldNameIndex: Int?
    /// How often in a row a look found the lock free, though no message had said so.
    private(set) var missedWakeUps = 0
    private var pauseCeilingNanoseconds = Self.firstPauseNanoseconds

    mutating func note(_ reason: AcquireRound.Failure, mayBeSplit: Bool = false, at now: Instant) {
        last = Setback(reason: reason, mayBeSplit: mayBeSplit, time: now)
        outageBegan = reason == .contended ? nil : outageBegan ?? now
    }

    /// How old the last news is, in nanoseconds.
    func age(at now: Instant) -> Int64 {
        last.map { $0.time.nanoseconds(until: now) } ?? .max
    }

    /// Between half of and the whole of a ceiling that doubles each time: clients that failed together do not try
    /// again together.
    mutating func nextPauseNanoseconds(random: UInt64) -> Int64 {
        let ceiling = pauseCeilingNanoseconds
        pauseCeilingNanoseconds = min(2 * ceiling, Self.longestPauseNanoseconds)
        return ceiling / 2 + Int64(random % UInt64(ceiling - ceiling / 2 + 1))
    }

    mutating func resetPause() {
        pauseCeilingNanoseconds = Self.firstPauseNanoseconds
    }

    mutating func noteMissedWakeUp() {
        missedWakeUps = min(missedWakeUps + 1, Self.mostMissedWakeUps)
    }

    mutating func noteWakeUp() {
        missedWakeUps = 0
        resetPause()
    }

    /// The lock was granted.
    ///
    /// The name that was held last stays: the next waiter for several names queues there.
    mutating func resetAfterGrant() {
        (last, outageBegan) = (nil, nil)
        noteWakeUp()
    }
}
