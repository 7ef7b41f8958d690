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
        let poolState = try await stateWithoutDeadHolders()
        return poolState.units.all.filter { !$0.isRemoved }.sorted { $0.definition.name < $1.definition.name }.map {
            PoolUnit(
                definition: $0.definition,
                state: poolState.state(of: $0),
                nextState: poolState.nextState(of: $0),
                claim: $0.claim
            )
        }
    }

    /// Returns the claims that hold units, followed by the waiting claims in queue order.
    public func claims() async throws -> [PoolClaim] {
        let poolState = try await stateWithoutDeadHolders()
        let waiting = poolState.claims.all.filter { $0.state == .waiting }.sorted { $0.isBefore($1) }
        let others = poolState.claims.all.filter { $0.state != .waiting && !$0.isCleaning }.sorted {
            $0.number < $1.number
        }
        let blocked: Set<UnitRequest> = poolState.blockedRequests
        return (others + waiting).map { claim in
            PoolClaim(
                name: claim.name,
                label: claim.label,
                request: claim.request,
                units: claim.units,
                since: (claim.heldSince ?? claim.since).date,
                isProcessAlive: claim.token != nil || poolState.isAlive(claim.client),
                revocation: claim.revocation?.reason,
                needsOperator: claim.state == .waiting && poolState.isAlive(claim.client)
                    && blocked.contains(claim.request)
            )
        }
    }

    /// Explains why the claim with the given name is waiting.
    ///
    /// - Throws: ``PoolError`` with `unknownClaim` if no such claim is waiting.
    public func explainWait(of claim: String) async throws -> WaitExplanation {
        if registry.isOpen(claim), !registry.hasWaiters {
            throw PoolError(.unknownClaim, "the claim \(claim) does not wait")
        }
        let poolState = try await stateWithoutDeadHolders(isSample: registry.isOpen(claim))
        guard var explanation = poolState.explanation(of: claim) else {
            let units = poolState.claims[claim]?.units.joined(separator: ", ")
            throw PoolError(
                .unknownClaim,
                units.map { "the claim \(claim) does not wait: it has \($0)" }
                    ?? "no claim \(claim) waits in the pool \(name)"
            )
        }
        for (index, obstacle) in explanation.obstacles.enumerated() {
            // A query for each unit would make waiting in a large pool expensive.
            guard index < 16, case .inUse = obstacle.state else { continue }
            let times = try await history(of: obstacle.unit, limit: 100).filter { !$0.isCleaning }
                .map { $0.ended.timeIntervalSince($0.began) }
            guard !times.isEmpty else { continue }
            explanation.obstacles[index].usualUse = .seconds(times.sorted()[times.count / 2])
        }
        return explanation
    }

    /// Returns up to `limit` past uses of a unit, newest first.
    public func history(of unit: String, limit: Int = 100) async throws -> [PastUse] {
        let rows = try await PoolError.translating { [store] in
            try StorageError.requireValid(limit: limit)
            return try await store.database.read { transaction in
                try transaction.rows(
                    """
                    SELECT * FROM pool_uses WHERE pool = \(store.pool) AND unit = \(unit) ORDER BY token DESC LIMIT \(limit)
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

    /// Returns the sorted names of the pools in a database, which must already have the pool tables.
    ///
    /// - Throws: `StorageError`.
    package static func names(in database: any SQLDatabase) async throws -> [String] {
        try await database.read { try $0.rows("SELECT name FROM pools ORDER BY name").map { try $0.get("name") } }
    }

    /// Returns the number of units, without asking the lock servers.
    package func unitCount() async throws -> Int { try await read().units.all.count { !$0.isRemoved } }

    /// Returns the inconsistencies in the pool's records; there are none unless another program has changed them.
    package func inconsistencies() async throws -> [String] { try await read().inconsistencies }

    /// The fairness violations and needlessly idle units in the most recently read state.
    package var queueViolations: [String] { store.poolState.queueViolations }

    /// Returns the last granted token of each drained or reserved unit, keyed by a description of its state.
    ///
    /// A token must not change while its unit remains in that state.
    package func tokensOfUnavailableUnits() async throws -> [String: Int64] {
        let poolState = try await read()
        return poolState.units.all.reduce(into: [:]) { tokens, unit in
            if unit.isDrained { tokens["\(unit.definition.name) is drained"] = unit.grantedToken }
            guard let reservation = unit.reservation, reservation.until > poolState.now else { return }
            tokens["\(unit.definition.name) is reserved until \(reservation.until)"] = unit.grantedToken
        }
    }

    private func read() async throws -> PoolState { try await PoolError.translating { try await store.refresh() } }

    /// Returns the pool's state as the next claim would see it, with the claims of dead holders removed.
    private func stateWithoutDeadHolders(isSample: Bool = false) async throws -> PoolState {
        var poolState = try await read()
        // If the lock nodes are unreachable, the database's state is used as it is.
        if let lost = try? await monitor.lostClaims(
            of: poolState,
            among: isSample ? poolState.holdersToInspect(by: store.client) : nil
        ) {
            poolState.endLostClaims(lost)
        }
        return poolState
    }
}
