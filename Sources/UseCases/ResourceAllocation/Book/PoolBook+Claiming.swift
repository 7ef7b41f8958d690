// SPDX-License-Identifier: Apache-2.0

import Redlock

extension PoolBook {
    /// Takes a claim into the line, or finds it there.
    ///
    /// A claim that is asked for again by its name, after its process has died or lost the answer, keeps its place.
    ///
    /// - Parameter inPlaceOfOthers: whether it takes the place of a process that waits under this name and may be alive: it may have been
    ///   started again a moment after it died.
    mutating func ask(_ claim: ClaimRecord, inPlaceOfOthers: Bool = false) throws(PoolError) {
        var claim: ClaimRecord = claim
        if claim.request.needs.flatMap(\.choices).contains(where: { units[$0.kind] != nil }) {
            claim.request = claim.request.resolvingNames(among: definitions { !$0.isRemoved })
        }
        noteSign(of: claim.client)
        forgetSilentClients()
        if let former = claims[claim.name] {
            guard former.request.needs == claim.request.needs,
                former.request.sharedAttribute == claim.request.sharedAttribute
            else {
                throw PoolError(
                    .conflictingRequest,
                    "the claim \(claim.name) asks for \(former.request) already: give each claim a name of its own"
                )
            }
            guard former.token == nil else {
                throw PoolError(
                    .claimedAlready,
                    "\(former.label) uses units under the name \(claim.name): wait for its end, or use another name; if its process "
                        + "has died, its units are taken back some seconds later"
                )
            }
            guard former.client == claim.client || inPlaceOfOthers || !isThere(former.client) else {
                throw PoolError(
                    .claimedAlready,
                    "another process waits under the name \(claim.name): let it wait, or use another name"
                )
            }
            returnToLine(claim.name)
            claims[claim.name]?.client = claim.client
            claims[claim.name]?.request = claim.request
        } else {
            // A claim that a partial book leaves waiting is decided again with the whole pool.
            if !isPartial { try requirePossible(claim.request) }
            guard isPartial || !wouldWaitForItself(claim) else {
                throw PoolError(
                    .wouldDeadlock,
                    "\(claim.request) is held by tasks that wait for units of this one, which would deadlock: claim all units at once"
                )
            }
            claim.since = now
            claim.number = (claims.all.map(\.number).max() ?? 0) + 1
            claims[claim.name] = claim
        }
        assignUnits()
    }

    /// Has a claim use its units, whose locks its process has taken under a token.
    ///
    /// - Returns: false if they were given to others meanwhile, so that it has to wait again.
    mutating func begin(_ own: ClaimRecord, _ wanted: [String], under token: Int64) throws(PoolError) -> Bool {
        // Another process may have taken its place.
        guard let claim = claims[own.name], claim.client == own.client else { return false }
        // The answer may have been lost, and is asked for again.
        if claim.token == token { return true }
        guard case .assigned(let assigned, _) = claim.state, Set(assigned) == Set(wanted),
            assigned.allSatisfy({ mayGo($0, to: claim) })
        else { return false }
        if let newer = assigned.first(where: { units[$0]?.grantedToken ?? 0 >= token }) {
            throw PoolError(
                .tokenOutdated,
                "\(newer) was allocated under a higher token before: the lock nodes have lost their "
                    + "tokens; raise them with `redlock fence`"
            )
        }
        for unit in assigned { units[unit]?.grantedToken = token }
        claims[own.name]?.state = .held(assigned, token: token)
        claims[own.name]?.heldSince = now
        return true
    }

    /// Ends a claim, and gives its units to the next ones.
    ///
    /// A holder that tells it late, when its claim was taken for lost, is believed as long as no other has had the unit.
    ///
    /// - Parameters:
    ///   - units: what it used.
    ///   - token: what it used them under; units that another one has had since are left alone.
    ///   - trouble: why units were not left clean, by their names.
    ///   - rest: for how long they are not handed out, clean or not.
    mutating func end(
        _ claim: ClaimRecord,
        _ units: [String],
        under token: Int64,
        trouble: [String: String],
        rest: Duration = .zero
    ) {
        for unit in units { giveBack(unit, of: claim, under: token, trouble[unit], rest) }
        if claims[claim.name]?.token == token { claims[claim.name] = nil }
        assignUnits()
    }

    private mutating func giveBack(
        _ name: String,
        of claim: ClaimRecord,
        under token: Int64,
        _ trouble: String?,
        _ rest: Duration
    ) {
        guard var unit = units[name], unit.grantedToken == token else { return }
        if unit.claim == claim.name { unit.claim = nil }
        unit.lastUse = now
        let isCondemned: Bool = unit.distrustedToken == token
        if !isCondemned { unit.trouble = trouble }
        if isCondemned {
            let time: Duration = max(rest, trouble == nil ? .zero : unit.definition.restTime ?? .zero)
            if time > .zero { unit.restsUntil = now + time }
        } else if trouble == nil {
            unit.cleanToken = unit.grantedToken
            unit.failedCleanings = 0
        } else if let time = unit.definition.restTime {
            unit.cleanToken = unit.grantedToken
            unit.restsUntil = now + max(time, rest)
        } else {
            // An operator may have taken it to be clean meanwhile.
            unit.distrust(because: trouble ?? "")
            if rest > .zero { unit.restsUntil = now + rest }
        }
        units[name] = unit
        uses.append(
            UnitUse(
                unit: name,
                claim: claim.name,
                label: claim.label,
                token: token,
                began: claims[claim.name]?.heldSince ?? now,
                ended: now,
                trouble: trouble,
                isCleaning: claim.isCleaning
            )
        )
    }

    /// Takes a claim's units back, as they cannot be used at this moment, and does not hand them out for some time.
    mutating func rest(_ reasons: [String: String], of claim: String, for time: Duration) {
        for (unit, reason) in reasons where units[unit]?.claim == claim {
            units[unit]?.restsUntil = now + time
            units[unit]?.trouble = reason
        }
        returnToLine(claim)
        assignUnits()
    }

    /// Takes the units of a claim back that it has begun with and not used, as some of them cannot be opened.
    ///
    /// It keeps its place.
    ///
    /// - Parameters:
    ///   - problems: why, by the names of these units.
    ///   - time: for how long they are not handed out.
    mutating func decline(_ name: String, under token: Int64, _ problems: [String: String], for time: Duration) {
        guard let claim = claims[name], claim.token == token else { return }
        for unit in claim.units where units[unit]?.grantedToken == token && units[unit]?.isDistrusted == false {
            // They are as clean as before.
            if !claim.isCleaning { units[unit]?.cleanToken = token }
        }
        rest(problems, of: name, for: time)
    }

    /// Takes a claim out of the line that does not wait any more.
    ///
    /// Nothing happens if it uses units, or if another process waits in its place.
    mutating func withdraw(_ claim: ClaimRecord) {
        guard claims[claim.name]?.client == claim.client else { return }
        remove(claim.name)
        assignUnits()
    }

    /// Ends the claims whose locks are gone: their holders have died, or were cut off.
    ///
    /// Units that were taken by force rest until their holder must have noticed.
    mutating func endLost(_ lost: [ClaimRecord]) {
        for claim in lost {
            guard let token = claim.token, claims[claim.name]?.token == token else { continue }
            let reason = claim.revocation?.reason ?? "the lease of its holder ended before it was given back"
            let trouble = claim.units.reduce(into: [:]) { $0[$1] = reason }
            end(
                claim,
                claim.units,
                under: token,
                trouble: trouble,
                rest: claim.revocation == nil ? .zero : claim.lockTTL
            )
        }
    }

    /// Asks the holder of a unit to give its claim back.
    mutating func revoke(_ name: String, after grace: Duration, because reason: String) {
        let until = now + grace
        // A second wish may shorten the time, and never gives more.
        if let former = claims[name]?.revocation, former.until <= until { return }
        claims[name]?.revocation = ClaimRecord.Revocation(reason: reason, until: until)
    }
}
