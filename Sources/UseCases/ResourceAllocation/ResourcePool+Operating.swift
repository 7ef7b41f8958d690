// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import FoundationSubset
import Redlock

extension ResourcePool {
    /// Replaces the pool's unit definitions, up to 100,000.
    ///
    /// Running claims keep their units; a changed definition applies from the next claim.
    ///
    /// - Returns: The added, changed and removed units.
    /// - Throws: ``PoolError`` with `unitInUse`, changing nothing, if a unit in use would be removed; drain it first.
    @discardableResult
    public func define(_ units: [UnitDefinition]) async throws -> PoolChange {
        try await endLostClaims()
        return try await store.transact { poolState throws(PoolError) in try poolState.define(units) }
    }

    /// Stops allocating a unit; its current holder keeps it until the claim ends.
    ///
    /// - Throws: ``PoolError`` with `unknownUnit` if there is no such unit, as for every operation on one unit.
    public func drain(_ unit: String) async throws { try await operate(on: unit) { $0.isDrained = true } }

    /// Takes a faulty unit out of service; its current holder keeps it until the claim ends.
    public func bench(_ unit: String, because reason: String) async throws {
        try await operate(on: unit) { $0.benchedBecause = reason }
    }

    /// Returns a drained or benched unit to service, without marking it clean.
    public func restore(_ unit: String) async throws {
        try await operate(on: unit) { $0.restore() }
    }

    /// Returns all drained and benched units to service.
    ///
    /// - Throws: ``PoolError``.
    public func restoreAll() async throws {
        try await store.transact { poolState in
            for name in poolState.units.byName.keys { poolState.units[name]?.restore() }
            poolState.assignUnits()
        }
    }

    /// Marks a unit as clean, for example after an operator has checked it.
    ///
    /// - Throws: ``PoolError``, with `unitInUse` if a claim has it.
    public func markClean(_ unit: String) async throws {
        try await endLostClaims()
        try await operate(on: unit) { unit throws(PoolError) in
            guard unit.claim == nil else {
                throw PoolError(.unitInUse, "a claim has \(unit.definition.name): mark it when it is given back")
            }
            unit.markClean()
        }
    }

    /// Marks all unclean units that no claim has as clean.
    ///
    /// - Parameter kind: The kind of unit to mark, or `nil` for all kinds.
    /// - Throws: ``PoolError``, with `unknownUnit` if the pool has no such kind.
    public func markAllClean(kind: String? = nil) async throws {
        try await endLostClaims()
        try await store.transact { poolState throws(PoolError) in
            let units: [UnitRecord] = poolState.units.all.filter {
                !$0.isRemoved && $0.definition.kind == kind ?? $0.definition.kind
            }
            if let kind, units.isEmpty { throw PoolError.unknownUnit(kind) }
            for unit in units where unit.claim == nil && !unit.isClean {
                poolState.units[unit.definition.name]?.markClean()
            }
            poolState.assignUnits()
        }
    }

    /// Marks one unit, or all units, as unclean.
    ///
    /// A unit in use stays unclean even if its holder returns it clean.
    ///
    /// - Parameters:
    ///   - unit: The name of the unit, or `nil` for all.
    ///   - reason: A human-readable reason.
    public func distrust(_ unit: String? = nil, because reason: String) async throws {
        do {
            guard let unit else { return try await store.transact { $0.forceAllUnclean(because: reason) } }
            try await operate(on: unit) { $0.forceUnclean(because: reason) }
        } catch let error as PoolError where error.code == .databaseRestored {
            // The detection of the restore has marked all units.
        }
    }

    /// Reserves a unit for a person until a future date; a running claim keeps it until it ends.
    ///
    /// Only requests whose ``UnitRequest/person`` is `holder` can claim it. A repeat replaces the date and note.
    ///
    /// - Throws: ``PoolError`` with `unitInUse` if the unit is reserved for another person.
    public func reserve(_ unit: String, for holder: String, until date: Date, note: String? = nil) async throws {
        try await store.transact { poolState throws(PoolError) in
            let now = poolState.now
            guard UnixTime(date) > now else {
                throw PoolError(.invalidArgument, "a reservation until \(UnixTime(date)) has already expired")
            }
            try poolState.operate(on: unit) { unit throws(PoolError) in
                if let existing = unit.reservation, existing.until > now, existing.holder != holder {
                    throw PoolError(
                        .unitInUse,
                        "\(unit.definition.name) is reserved for \(existing.holder) until \(existing.until)"
                    )
                }
                unit.reservation = UnitReservation(holder: holder, note: note, until: UnixTime(date))
            }
        }
    }

    /// Ends a reservation.
    public func unreserve(_ unit: String) async throws { try await operate(on: unit) { $0.reservation = nil } }

    /// Reclaims the units of dead holders, in case no other process is monitoring the pool.
    private func endLostClaims() async throws {
        _ = try await PoolError.translating { try await store.refresh() }
        // If the lock nodes are unreachable, the database's state is used as it is.
        _ = try? await monitor.endLostClaims()
    }

    private func operate(
        on unit: String,
        _ change: @escaping @Sendable (inout UnitRecord) throws(PoolError) -> Void
    ) async throws {
        try await store.transact { poolState throws(PoolError) in try poolState.operate(on: unit, change) }
    }

    // MARK: Holders

    /// Revokes the claim that holds a unit, and waits until its units are returned or taken back.
    ///
    /// The holder sees ``UnitClaim/revocation`` within a second, and its work is cancelled after the grace period. If
    /// it ignores that, its locks are released after one TTL and its units rest for another. Returns immediately if no
    /// claim holds the unit.
    ///
    /// - Parameters:
    ///   - unit: Any unit of the claim; all of its units are revoked.
    ///   - grace: The time that the holder has to finish.
    ///   - reason: A message for the holder.
    /// - Throws: ``PoolError``; `CancellationError`, which leaves the revocation in effect.
    public func revoke(_ unit: String, after grace: Duration, because reason: String) async throws {
        let claim = try await store.transact { poolState throws(PoolError) -> String? in
            guard let pooled = poolState.units[unit], !pooled.isRemoved else { throw PoolError.unknownUnit(unit) }
            guard let claim = pooled.claim, poolState.claims[claim]?.token != nil else { return nil }
            poolState.revoke(claim, after: max(grace, .zero), because: reason)
            return claim
        }
        guard let claim else { return }
        registry.addObserver()
        defer { registry.removeObserver() }
        let refreshes = registry.refreshEvents.listen(keepingNewest: 1)
        monitor.start()
        for await _ in refreshes where store.poolState.claims[claim]?.revocation == nil { return }
        throw CancellationError()
    }
}
