// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a store keeps of a session.
///
/// It has no clock: all times are those of the store.
package struct SessionRecord: Hashable, Sendable {
    /// Whether requests can go on with it.
    package enum State: Hashable, Sendable {
        case live
        /// Its browser has a new cookie. Requests with the former one go on in the session that the salt leads to.
        case renewed(salt: String, as: SessionDigest)
        /// It is over; what was there before a sign-in can still be read for a moment.
        case ended(SessionEndReason)
    }

    package var state = State.live
    /// The session that a sign-in has begun in its place; nil if there is none.
    var successor: SessionDigest?
    /// What the lock of the session is called by.
    ///
    /// It stays when the cookie changes, so that requests with both cookies exclude each other, and revocations can spare the session.
    package var lockIdentifier: String
    /// What pages send back, so that no other site can send a request in the name of the user.
    var csrfToken: String
    package var user: String?
    /// What the user knows it by.
    package var device: String?
    package var created: UnixTime
    package var lastUsed: UnixTime
    /// Until when it lives if it is not used any more.
    package var expiry: UnixTime
    /// Until when it lives at most.
    package var absoluteExpiry: UnixTime
    /// The last revocation of the user's sessions that it has outlived; nil if there was none.
    ///
    /// Another one ends it.
    var knownRevocation: String?
    /// That of the last request that had it alone.
    var highestFencingToken: Int64 = 0
    /// The values, as JSON, by their names.
    package var values: [String: String] = [:]
    /// What changed it last, the newest at the end, so that a request whose answer was lost finds out whether it did.
    var recentChanges: [String] = []
    var changeCount = 0

    private static let rememberedChanges = 8

    /// What tells this version of it from all others, but for when it was used last.
    package var version: String { recentChanges.last ?? "" }

    /// What is known of a change that may have been kept.
    enum Outcome {
        case kept, notKept, unknown
    }

    /// - Parameter count: how many changes there were when it was tried.
    func outcome(of change: String, triedAt count: Int) -> Outcome {
        if recentChanges.contains(change) { return .kept }
        return changeCount - count > Self.rememberedChanges ? .unknown : .notKept
    }

    mutating func recordChange(_ identifier: String) {
        recentChanges = recentChanges.suffix(Self.rememberedChanges - 1) + [identifier]
        changeCount += 1
    }

    /// Writes down that it was used.
    mutating func touch(at now: UnixTime, _ configuration: SessionConfiguration) {
        lastUsed = max(lastUsed, now)
        expiry = min(absoluteExpiry, lastUsed + configuration.idleTimeout)
    }

    /// Whether it is time to write down that it is used: a twelfth of the idle timeout is over.
    func isToBeTouched(at now: UnixTime, _ configuration: SessionConfiguration) -> Bool {
        expiry < absoluteExpiry && now - lastUsed > configuration.idleTimeout / 12
    }

    /// Ends it for good; for ten minutes it tells why.
    mutating func terminate(_ reason: SessionEndReason, at now: UnixTime, _ change: String) {
        (state, values, expiry) = (.ended(reason), [:], now + .seconds(600))
        recordChange(change)
    }

    /// Until when stores have it.
    package var deletionTime: UnixTime {
        switch state {
        // A little longer than it lives, so that visitors can be told why it is over.
        case .live: expiry + .seconds(600)
        // The user may have a list with the former identifier, and end the session by it.
        case .renewed: absoluteExpiry
        // A page on which the user can end it may still be open.
        case .ended: successor == nil ? expiry : expiry + .seconds(600)
        }
    }

    /// What its values take, in bytes.
    var valueBytes: Int { values.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } }
}
