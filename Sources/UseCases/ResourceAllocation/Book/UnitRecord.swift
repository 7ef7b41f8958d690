// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A unit, as the pool remembers it.
struct UnitRecord: Hashable, Sendable, Codable {
    var definition: UnitDefinition
    /// The highest token under which it was handed out.
    var grantedToken: Int64 = 0
    /// The highest token under which it was left clean.
    var cleanToken: Int64 = 0
    /// The claim that has it, or is about to get it.
    var claim: String?
    /// Until then it is not handed out, as a former holder may still use it, or it did not work.
    var restsUntil: UnixTime?
    /// Why it is not clean, or rests.
    var trouble: String?
    /// How many cleanings in a row have failed.
    var failedCleanings = 0
    /// Why it is not handed out until an operator says so.
    var benchedBecause: String?
    /// Whether it is not handed out any more once it is given back.
    var isDrained = false
    /// Whether it was taken out of the pool.
    ///
    /// Its tokens stay, for the day when a unit of that name comes back.
    var isRemoved = false
    var reservation: UnitReservation?
    /// The use under this token cannot leave it clean.
    var distrustedToken: Int64?
    var lastUse: UnixTime?

    init(_ definition: UnitDefinition) { self.definition = definition }

    /// A holder who did not say that it left the unit clean did not.
    var isClean: Bool { cleanToken == grantedToken }

    /// Whether claims can count on it in the long run.
    var isInService: Bool { !isDrained && !isRemoved && benchedBecause == nil }

    /// Whether a claim may begin to use it at this moment, if the unit is kept for it.
    func mayBeUsed(_ now: UnixTime, by person: String? = nil) -> Bool {
        guard restsUntil ?? now <= now else { return false }
        return isInService && owner(at: now) ?? person == person
    }

    /// The owner of its reservation.
    func owner(at now: UnixTime) -> String? { reservation.flatMap { $0.until > now ? $0.holder : nil } }

    /// Whether it can be handed out at this moment, be it to a cleaner.
    func isFree(_ now: UnixTime) -> Bool { claim == nil && mayBeUsed(now) }

    mutating func restore() { (isDrained, benchedBecause, failedCleanings) = (false, nil, 0) }

    mutating func markClean() { (cleanToken, trouble, restsUntil, distrustedToken) = (grantedToken, nil, nil, nil) }

    private static let noToken: Int64 = -1

    /// Whether it was made unclean since its last holder left it.
    var isDistrusted: Bool { cleanToken == Self.noToken }

    /// Makes it unclean, also if its last holder left it clean.
    mutating func distrust(because reason: String) {
        cleanToken = Self.noToken
        trouble = reason
    }

    /// Makes it unclean, whatever its current or last holder reports.
    mutating func condemn(because reason: String) {
        distrust(because: reason)
        distrustedToken = grantedToken
    }
}

/// A unit that is kept for a person, without any process.
struct UnitReservation: Hashable, Sendable, Codable {
    let holder: String
    /// Why, for others to read.
    let note: String?
    let until: UnixTime
}

/// A unit, and who had it from when to when.
struct UnitUse: Hashable, Sendable {
    let unit: String
    let claim: String
    let label: String
    let token: Int64
    let began: UnixTime
    let ended: UnixTime
    /// Why it was not left clean; nil if it was.
    let trouble: String?
    let isCleaning: Bool
}
