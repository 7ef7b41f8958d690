// SPDX-License-Identifier: Apache-2.0

import Redlock

extension PoolState {
    /// Adds a claim to the queue, or updates the existing claim with the same name.
    ///
    /// A claim that is repeated after a crash or a lost response keeps its position.
    ///
    /// - Parameters:
    ///   - inPlaceOfOthers: Whether to take over from another process that waits under this name, even if it seems
    ///     alive. A process that has just crashed and restarted still seems alive.
    ///   - waitedTime: The time that the claim has already waited in its process.
    mutating func enqueue(_ claim: ClaimRecord, inPlaceOfOthers: Bool = false, after waitedTime: Duration = .zero)
        throws(PoolError)
    {
        var claim: ClaimRecord = claim
        if claim.request.needs.flatMap(\.choices).contains(where: { units[$0.kind] != nil }) {
            claim.request = claim.request.resolvingNames(among: definitions { !$0.isRemoved })
        }
        recordHeartbeat(of: claim.client)
        purgeSilentClients()
        if let existing = claims[claim.name] {
            guard existing.request.needs == claim.request.needs,
                existing.request.sharedAttribute == claim.request.sharedAttribute
            else {
                throw PoolError(
                    .conflictingRequest,
                    "the claim \(claim.name) asks for \(existing.request) already: give each claim a name of its own"
                )
            }
            guard existing.token == nil else {
                throw PoolError(
                    .claimedAlready,
                    "\(existing.label) uses units under the name \(claim.name): wait for its end, or use another name; if its process "
                        + "has died, its units are taken back some seconds later"
                )
            }
            guard existing.client == claim.client || inPlaceOfOthers || !isAlive(existing.client) else {
                throw PoolError(
                    .claimedAlready,
                    "another process waits under the name \(claim.name): let it wait, or use another name"
                )
            }
            returnToQueue(claim.name)
            claims[claim.name]?.client = claim.client
            claims[claim.name]?.request = claim.request
        } else {
            // A partial state skips these checks: if the claim has to wait, it is processed again with the whole pool.
            if !isPartial { try requirePossible(claim.request) }
            guard isPartial || !wouldDeadlock(claim) else {
                throw PoolError(
                    .wouldDeadlock,
                    "\(claim.request) is held by tasks that wait for units of this one, which would deadlock: claim all units at once"
                )
            }
            claim.since = now - waitedTime
            claim.number = (claims.all.map(\.number).max() ?? 0) + 1
            claims[claim.name] = claim
        }
        assignUnits()
    }

    /// Records that a claim holds its units, after its process has acquired their locks under a token.
    ///
    /// - Returns: False if the claim has lost its assignment meanwhile, and must wait again.
    mutating func begin(_ own: ClaimRecord, _ wanted: [String], under token: Int64) throws(PoolError) -> Bool {
        // Another process may have taken over the claim.
        guard let claim = claims[own.name], claim.client == own.client else { return false }
        // This may be a retry after a lost response.
        if claim.token == token { return true }
        guard case .assigned(let assigned, _) = claim.state, Set(assigned) == Set(wanted),
            assigned.allSatisfy({ canGrant($0, to: claim) })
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

    /// Ends a claim, and assigns its units to waiting claims.
    ///
    /// A late report from a holder that was presumed dead is accepted, unless another claim has used the unit since.
    ///
    /// - Parameters:
    ///   - units: The units that the claim used.
    ///   - token: The claim's fencing token; units that were granted under another token since are not changed.
    ///   - trouble: The reason for each unit that was left unclean, by unit name.
    ///   - rest: The cooldown before units that were left unclean can be allocated again.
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
        let isForcedUnclean: Bool = unit.distrustedToken == token
        if !isForcedUnclean { unit.trouble = trouble }
        if isForcedUnclean {
            let time: Duration = max(rest, trouble == nil ? .zero : unit.definition.restTime ?? .zero)
            if time > .zero { unit.restsUntil = now + time }
        } else if trouble == nil {
            unit.cleanToken = unit.grantedToken
            unit.failedCleanings = 0
        } else if let time = unit.definition.restTime {
            unit.cleanToken = unit.grantedToken
            unit.restsUntil = now + max(time, rest)
        } else {
            // The unit is marked explicitly, because an operator may have marked it clean meanwhile.
            unit.markUnclean(because: trouble ?? "")
            if rest > .zero { unit.restsUntil = now + rest }
        }
        units[name] = unit
        endedUses.append(
            UnitUse(
                unit: name,
                claim: claim.name,
                label: claim.label,
                token: token,
                began: claims[claim.name]?.heldSince ?? now,
                ended: now,
                uncleanReason: trouble,
                isCleaning: claim.isCleaning
            )
        )
    }

    /// Returns a claim to the queue, and starts a cooldown for those of its units that are currently unusable.
    mutating func startCooldown(_ reasons: [String: String], of claim: String, for time: Duration) {
        for (unit, reason) in reasons where units[unit]?.claim == claim {
            units[unit]?.restsUntil = now + time
            units[unit]?.trouble = reason
        }
        returnToQueue(claim)
        assignUnits()
    }

    /// Reverts `begin` for a claim that has not used its units, because some of them cannot be opened.
    ///
    /// The claim keeps its position in the queue.
    ///
    /// - Parameters:
    ///   - problems: The reason for each unit that cannot be opened, by unit name.
    ///   - time: The cooldown of those units.
    mutating func revertBegin(_ name: String, under token: Int64, _ problems: [String: String], for time: Duration) {
        guard let claim = claims[name], claim.token == token else { return }
        for unit in claim.units where units[unit]?.grantedToken == token && units[unit]?.isMarkedUnclean == false {
            // The unit was not used, so it is still clean.
            if !claim.isCleaning { units[unit]?.cleanToken = token }
        }
        startCooldown(problems, of: name, for: time)
    }

    /// Removes a claim from the queue after its task has stopped waiting.
    ///
    /// It does nothing if the claim holds units, or if another process has taken it over.
    mutating func withdraw(_ claim: ClaimRecord) {
        guard claims[claim.name]?.client == claim.client else { return }
        remove(claim.name)
        assignUnits()
    }

    /// Ends claims whose locks are gone, because their holders have died or lost their connection.
    ///
    /// The units of a revoked claim rest for one lock TTL, by which time their holder must have noticed the loss.
    mutating func endLostClaims(_ lost: [ClaimRecord]) {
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

    /// Requests that the holder of a claim return its units within a grace period.
    mutating func revoke(_ name: String, after grace: Duration, because reason: String) {
        let until = now + grace
        // A second revocation can shorten the grace period, but never extends it.
        if let existing = claims[name]?.revocation, existing.until <= until { return }
        claims[name]?.revocation = ClaimRecord.Revocation(reason: reason, until: until)
    }
}
