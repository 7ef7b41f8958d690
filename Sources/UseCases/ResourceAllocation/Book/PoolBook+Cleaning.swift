// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The policy for when a cleaner processes unclean units.
@nonexhaustive public enum CleaningTime: Hashable, Sendable {
    /// Cleans a unit as soon as it is returned; a reserved unit waits until its owner claims it.
    case immediately
    /// Cleans a unit only when a waiting claim could use it.
    case whenNeeded
}

extension PoolBook {
    /// The client name under which the cleaners of a kind send heartbeats.
    static func cleaner(of kind: String) -> String { "cleaner/\(kind)" }

    /// Gives a unit that is not clean to a cleaner, as a claim of its own: so it has the lock, and a token, as any holder.
    ///
    /// - Returns: the name of the unit; nil if there is none to clean.
    mutating func assignCleaning(_ claim: ClaimRecord, _ time: CleaningTime) -> String? {
        noteSign(of: claim.client)
        if let former = claims[claim.name] { return former.units.first }
        guard let unit = nextToClean(of: claim.request, time) else { return nil }
        var claim = claim
        claim.since = now
        claim.request.person = units[unit]?.owner(at: now)
        claim.state = .assigned([unit], until: now + Self.timeToBegin)
        claims[claim.name] = claim
        units[unit]?.claim = claim.name
        return unit
    }

    /// Which unit is to be cleaned first; nil if there is none.
    func nextToClean(of request: UnitRequest, _ time: CleaningTime) -> String? {
        let candidates: [UnitRecord] = units.all.filter { unit in
            unit.claim == nil && !unit.isClean && unit.mayBeUsed(now, by: unit.owner(at: now))
                && request.canUse(unit.definition)
        }
        let wishes: [UnitRequest] = candidates.isEmpty ? [] : line.map(\.request)
        let unclean: [UnitRecord] = candidates.filter { unit in
            // An owner may be examining the failure, so a reserved unit is cleaned only for the owner's next claim.
            let owner: String? = unit.owner(at: now)
            return time == .immediately && owner == nil
                || wishes.contains { (owner == nil || $0.person == owner) && $0.canUse(unit.definition) }
        }
        // A unit that cannot be cleaned does not hold up the others.
        return unclean.min { one, other in
            (one.failedCleanings, one.definition.name) < (other.failedCleanings, other.definition.name)
        }?.definition.name
    }

    /// Ends a cleaning after which the unit is no cleaner than before.
    ///
    /// - Parameter mostFailures: after so many failures in a row the unit is put on the bench.
    mutating func endFailedCleaning(
        _ claim: ClaimRecord,
        of unit: String,
        under token: Int64,
        because reason: String,
        benchAfter mostFailures: Int
    ) {
        // It may have been counted already, when the answer of the database was lost.
        guard claims[claim.name]?.token == token else { return }
        let failures = (units[unit]?.failedCleanings ?? 0) + 1
        units[unit]?.failedCleanings = failures
        if failures >= mostFailures {
            units[unit]?.benchedBecause = "\(failures) cleanings in a row have failed, the last one because: \(reason)"
        }
        let backoff: Duration = failures >= mostFailures ? .zero : claim.lockTTL * (1 << min(failures, 6)) / 4
        end(claim, [unit], under: token, trouble: [unit: reason], rest: backoff)
    }
}
