// SPDX-License-Identifier: Apache-2.0

import Redlock

extension PoolBook {
    /// So many later claims may get what a waiting claim could use, and for so long.
    ///
    /// After that, free units are kept for it: so it waits no longer than that, and then for the holders of what it needs.
    static let mostPasses = 16
    static let longestPassing = Duration.seconds(30)

    /// Gives units that are free to the claims that wait, in their order.
    mutating func assignUnits() {
        if !isPartial { takeBackUnclaimedUnits() }
        guard claims.all.contains(where: { $0.state == .waiting }), units.all.contains(where: isOnOffer) else { return }
        let line = line
        var matcher: UnitMatcher = matcher(expecting: expectedUnits(for: line))
        var passable: [ClaimRecord] = []
        var (protected, hasAssigned): ([UnitRequest], Bool) = ([], false)
        for claim in line {
            if let assigned = matcher.take(claim.request) {
                assign(assigned, to: claim.name)
                hasAssigned = true
                for passed in passable where assigned.contains(where: passed.request.canUse) {
                    claims[passed.name]?.passes += 1
                }
            } else if hasWaitedLongEnough(claim) {
                if exchange(&hasAssigned, with: false) {
                    // The units that were just assigned will come back as well.
                    matcher = self.matcher(expecting: expectedUnits(for: line))
                    for request in protected { matcher.keep(for: request) }
                }
                protected.append(claim.request)
                // Recomputed in queue order each time, so claims cannot keep units from each other in a cycle.
                matcher.keep(for: claim.request)
            } else {
                passable.append(claim)
            }
        }
    }

    /// Whether a claim, or one of the person who reserved it, can have the unit now.
    private func isOnOffer(_ unit: UnitRecord) -> Bool {
        unit.claim == nil && unit.isClean && unit.mayBeUsed(now, by: unit.owner(at: now))
    }

    /// The units that will become free without an operator.
    private func expectedUnits(for line: [ClaimRecord]) -> [UnitDefinition] {
        guard line.contains(where: hasWaitedLongEnough) else { return [] }
        // Their holders wait for further units, which must not be kept from them.
        let blocked: Set<String?> = Set(line.flatMap(\.outerClaims))
        return definitions { unit in
            return unit.isInService && !isOnOffer(unit) && !blocked.contains(unit.claim) && willBeClean(unit)
        }
    }

    private func willBeClean(_ unit: UnitRecord) -> Bool {
        unit.isClean || unit.claim != nil && unit.distrustedToken != unit.grantedToken
            || isThere(Self.cleaner(of: unit.definition.kind))
    }

    /// The requests in the queue that too many unclean, drained or benched units keep waiting until an operator acts.
    var blockedRequests: Set<UnitRequest> {
        let requests: Set<UnitRequest> = Set(line.map(\.request))
        guard !requests.isEmpty else { return [] }
        var matcher: UnitMatcher = UnitMatcher(free: definitions { $0.isInService && willBeClean($0) })
        return requests.filter { !matcher.canSatisfy($0) }
    }

    /// Prefers reserved units, and then the least recently used.
    private func matcher(expecting expected: [UnitDefinition] = []) -> UnitMatcher {
        let offered: [UnitRecord] = units.all.filter(isOnOffer)
        let order: [(Int64, String, Int)] = offered.enumerated().map {
            ($1.owner(at: now) == nil ? $1.lastUse?.milliseconds ?? 0 : -1, $1.definition.name, $0)
        }
        var matcher: UnitMatcher = UnitMatcher(
            free: order.sorted(by: <).map { offered[$0.2].definition },
            inUse: expected
        )
        matcher.owners = units.byName.compactMapValues { $0.owner(at: now) }
        return matcher
    }

    /// Whether free units are kept for a claim.
    func isProtected(_ claim: ClaimRecord) -> Bool {
        var matcher: UnitMatcher = matcher(expecting: expectedUnits(for: line))
        return hasWaitedLongEnough(claim) && matcher.canSatisfy(claim.request)
    }

    /// The units that a claim would get if it came now; none if it had to wait.
    func likelyUnits(for request: UnitRequest) -> [String] {
        guard !isPartial, claims.all.allSatisfy({ $0.state != .waiting }) else { return [] }
        var matcher = matcher()
        return matcher.take(request)?.map(\.name) ?? []
    }

    /// The claims that wait, in their order, without those of processes that seem to be gone.
    var line: [ClaimRecord] {
        claims.all.filter { $0.state == .waiting && isThere($0.client) }.sorted { $0.isBefore($1) }
    }

    /// Whether a claim can have the unit at this moment.
    func isReady(_ unit: UnitRecord) -> Bool { unit.isClean && unit.isFree(now) }

    /// Whether a claim may begin to use a unit that is kept for it: an operator may have decided otherwise meanwhile.
    func mayGo(_ unit: String, to claim: ClaimRecord) -> Bool {
        guard let unit = units[unit] else { return false }
        return unit.mayBeUsed(now, by: claim.request.person) && (claim.isCleaning || unit.isClean)
    }

    /// Whether a claim has been passed by others for long enough.
    func hasWaitedLongEnough(_ claim: ClaimRecord) -> Bool {
        return claim.passes >= Self.mostPasses || now - claim.since >= Self.longestPassing
    }

    private mutating func assign(_ assigned: [UnitDefinition], to claim: String) {
        claims[claim]?.state = .assigned(assigned.map(\.name), until: now + Self.timeToBegin)
        for unit in assigned { units[unit.name]?.claim = claim }
    }

    /// Takes back the units of claims that have not begun to use them in time, or must not any more.
    ///
    /// They are as clean as before. A process that did not begin in time may have died: it is passed over until it gives a sign.
    private mutating func takeBackUnclaimedUnits() {
        for claim in claims.all {
            guard case .assigned(let units, let end) = claim.state else { continue }
            if end < now {
                returnToLine(claim.name)
                clients[claim.client] = now - Self.longestSilence - .milliseconds(1)
            } else if !units.allSatisfy({ mayGo($0, to: claim) }) {
                returnToLine(claim.name)
            }
        }
    }

    /// Takes the units of a claim back, which has not used them; it keeps its place in the line, unless it is for a cleaner.
    mutating func returnToLine(_ name: String) {
        guard let claim = claims[name] else { return }
        for unit in claim.units where units[unit]?.claim == name { units[unit]?.claim = nil }
        if claim.isCleaning { return claims[name] = nil }
        claims[name]?.state = .waiting
        claims[name]?.heldSince = nil
    }

    /// Takes a claim out that uses no units.
    mutating func remove(_ name: String) {
        guard claims[name]?.token == nil else { return }
        returnToLine(name)
        claims[name] = nil
    }

    /// In the order of their names, so that all processes decide alike.
    func definitions(where isMeant: (UnitRecord) -> Bool) -> [UnitDefinition] {
        units.all.filter(isMeant).map(\.definition).sorted { $0.name < $1.name }
    }

    // MARK: What can never be

    /// - Throws: ``PoolError`` if the pool does not have enough, even when all of its units are free and in service.
    func requirePossible(_ request: UnitRequest) throws(PoolError) {
        var matcher = UnitMatcher(free: units.all.filter { !$0.isRemoved }.map(\.definition))
        guard matcher.take(request) == nil else { return }
        let all: [UnitDefinition] = definitions { !$0.isRemoved }
        throw PoolError(.neverSatisfiable, "\(request) can never be satisfied: \(shortage(of: request, in: all))")
    }

    /// What the pool lacks for a request, and what to do.
    private func shortage(of request: UnitRequest, in all: [UnitDefinition]) -> String {
        guard !all.isEmpty else {
            return "the pool has no units; add them with `redlock pool define`, or check the pool name"
        }
        func count(_ need: UnitNeed) -> Int { all.count { need.criteria.areMet(by: $0) } }
        guard let need = request.needs.first(where: { $0.choices.allSatisfy { count($0) < $0.count } }) else {
            return "the pool has too few units for all of it; ask for fewer"
        }
        if !all.contains(where: { $0.kind == need.kind }) {
            let kinds = Set(all.map(\.kind)).sorted().joined(separator: ", ")
            return "the pool has no units of the kind \(need.kind), but of \(kinds)"
        }
        let reasons: [String] = need.conditions.compactMap {
            $0.explanation(among: all.filter { $0.kind == need.kind })
        }
        return
            "the pool has \(count(need)) of them; \(reasons.map { $0 + "; " }.joined())ask for fewer, or add units with `redlock pool define`"
    }

    /// Whether a claim would wait for units whose holders wait, in the end, for those that its own task has.
    ///
    /// All claims that can come to their end do so, one after the other, and give back what they have. Those that are left wait for each
    /// other.
    func wouldWaitForItself(_ claim: ClaimRecord) -> Bool {
        guard !claim.outerClaims.isEmpty else { return false }
        var stuck = claims.all.filter { $0.state == .waiting && !$0.outerClaims.isEmpty } + [claim]
        while true {
            let holders = Set(stuck.flatMap(\.outerClaims))
            let free = definitions { !$0.isRemoved && !($0.claim.map(holders.contains) ?? false) }
            let left = stuck.filter { claim in
                var matcher = UnitMatcher(free: free)
                return matcher.take(claim.request) == nil
            }
            guard left.contains(where: { $0.name == claim.name }) else { return false }
            if left.count == stuck.count { return true }
            stuck = left
        }
    }
}
