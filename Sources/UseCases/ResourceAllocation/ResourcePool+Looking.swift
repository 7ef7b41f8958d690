// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
public import FoundationSubset
public import Redlock

/// A snapshot of a claim that is waiting or holds units.
public struct PoolClaim: Hashable, Sendable {
    /// The name of the claim.
    public let name: String
    /// The display name of the claimant.
    public let label: String
    /// The claim's request.
    public let request: UnitRequest
    /// The names of its units; empty while it waits.
    public let units: [String]
    /// The time at which it began to wait or, once it holds units, to use them.
    public let since: Date
    /// Whether its process was recently seen alive; a waiting claim is skipped otherwise.
    public let isProcessAlive: Bool
    /// The reason for its revocation, or `nil` if it is not revoked.
    public let revocation: String?
    /// Whether it waits for units that are drained, benched, or unclean without a cleaner.
    public let needsOperator: Bool
}

/// One use of a unit, from its history.
public struct PastUse: Hashable, Sendable {
    /// The name of the unit.
    public let unit: String
    /// The name of the claim.
    public let claim: String
    /// The display name of the holder.
    public let label: String
    /// The fencing token of the claim.
    public let fencingToken: FencingToken
    /// The time at which the use began.
    public let began: Date
    /// The time at which the use ended, or its end was detected.
    public let ended: Date
    /// The reason that the unit was left unclean, or `nil` if it was left clean.
    public let trouble: String?
    /// Whether the holder was a cleaner.
    public let isCleaning: Bool
}

extension ResourcePool {
    /// Returns all units, sorted by name.
    public func units() async throws -> [PoolUnit] {
        let book = try await look()
        return book.units.all.filter { !$0.isRemoved }.sorted { $0.definition.name < $1.definition.name }.map {
            PoolUnit(
                definition: $0.definition,
                state: book.state(of: $0),
                nextState: book.nextState(of: $0),
                claim: $0.claim
            )
        }
    }

    /// Returns the claims that hold units, followed by the waiting claims in queue order.
    public func claims() async throws -> [PoolClaim] {
        let book = try await look()
        let waiting = book.claims.all.filter { $0.state == .waiting }.sorted { $0.isBefore($1) }
        let others = book.claims.all.filter { $0.state != .waiting && !$0.isCleaning }.sorted { $0.number < $1.number }
        let blocked: Set<UnitRequest> = book.blockedRequests
        return (others + waiting).map { claim in
            PoolClaim(
                name: claim.name,
                label: claim.label,
                request: claim.request,
                units: claim.units,
                since: (claim.heldSince ?? claim.since).date,
                isProcessAlive: claim.token != nil || book.isThere(claim.client),
                revocation: claim.revocation?.reason,
                needsOperator: claim.state == .waiting && book.isThere(claim.client) && blocked.contains(claim.request)
            )
        }
    }

    /// Explains why the claim with the given name is waiting.
    ///
    /// - Throws: ``PoolError`` with `unknownClaim` if no such claim is waiting.
    public func explainWait(of claim: String) async throws -> WaitExplanation {
        if register.isOpen(claim), !register.hasWaiters {
            throw PoolError(.unknownClaim, "the claim \(claim) does not wait")
        }
        let book = try await look(isSample: register.isOpen(claim))
        guard var explanation = book.explanation(of: claim) else {
            let units = book.claims[claim]?.units.joined(separator: ", ")
            throw PoolError(
                .unknownClaim,
                units.map { "the claim \(claim) does not wait: it has \($0)" }
                    ?? "no claim \(claim) waits in the pool \(name)"
            )
        }
        for (place, obstacle) in explanation.obstacles.enumerated() {
            // A query for each unit would make waiting in a large pool expensive.
            guard place < 16, case .inUse = obstacle.state else { continue }
            let times = try await history(of: obstacle.unit, limit: 100).filter { !$0.isCleaning }
                .map { $0.ended.timeIntervalSince($0.began) }
            guard !times.isEmpty else { continue }
            explanation.obstacles[place].usualUse = .seconds(times.sorted()[times.count / 2])
        }
        return explanation
    }

    /// Returns up to `limit` past uses of a unit, newest first.
    public func history(of unit: String, limit: Int = 100) async throws -> [PastUse] {
        let rows = try await PoolError.translating { [desk] in
            try StorageError.requireValid(limit: limit)
            return try await desk.database.read { transaction in
                try transaction.rows(
                    """
                    SELECT * FROM pool_uses WHERE pool = \(desk.pool) AND unit = \(unit) ORDER BY token DESC LIMIT \(limit)
                    """
                )
            }
        }
        return try rows.map { row in
            PastUse(
                unit: unit,
                claim: try row.get("claim"),
                label: try row.get("label"),
                fencingToken: FencingToken(rawValue: try row.get("token")),
                began: try row.get("began_ms", as: UnixTime.self).date,
                ended: try row.get("ended_ms", as: UnixTime.self).date,
                trouble: try row.get("trouble"),
                isCleaning: try row.get("is_cleaning", as: Int64.self) == 1
            )
        }
    }

    package static let schema = Schema("pool", PoolSchema.migrations, privileges: ["pools": ["INSERT", "UPDATE"]])

    /// The names of the pools in a database that has their tables, sorted.
    ///
    /// - Throws: `StorageError`.
    package static func names(in database: any SQLDatabase) async throws -> [String] {
        try await database.read { try $0.rows("SELECT name FROM pools ORDER BY name").map { try $0.get("name") } }
    }

    /// What is wrong with the records of the pool; nothing, unless other programs have changed them.
    package func contradictions() async throws -> [String] { try await read().contradictions }

    /// Violations of fairness, and units that would stay idle, in the state that was read last.
    package var queueViolations: [String] { desk.book.queueViolations }

    /// The tokens under which units were handed out last that operators have reserved or drained, by what was decided about them.
    ///
    /// None of these changes as long as the decision holds.
    package func tokensOfUnavailableUnits() async throws -> [String: Int64] {
        let book = try await read()
        return book.units.all.reduce(into: [:]) { tokens, unit in
            if unit.isDrained { tokens["\(unit.definition.name) is drained"] = unit.grantedToken }
            guard let reservation = unit.reservation, reservation.until > book.now else { return }
            tokens["\(unit.definition.name) is reserved until \(reservation.until)"] = unit.grantedToken
        }
    }

    private func read() async throws -> PoolBook { try await PoolError.translating { try await desk.refresh() } }

    /// The pool as the next claim finds it: without the holders that are gone.
    private func look(isSample: Bool = false) async throws -> PoolBook {
        var book = try await read()
        // Without the lock nodes, it is what the database knows.
        if let lost = try? await monitor.lostClaims(
            of: book,
            among: isSample ? book.holdersToInspect(by: desk.client) : nil
        ) {
            book.endLost(lost)
        }
        return book
    }
}
