// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import FoundationSubset
import Redlock

extension ResourcePool {
    /// Makes the units of the pool those that are described.
    ///
    /// What is in use stays in use: a unit that is described in another way is so from its next claim on.
    ///
    /// - Returns: what has changed.
    /// - Throws: ``PoolError``, with `unitInUse` if a unit that a claim uses is not described any more, and then nothing has changed.
    @discardableResult
    public func define(_ units: [UnitDefinition]) async throws -> PoolChange {
        try await endLostClaims()
        return try await desk.decide { book throws(PoolError) in try book.define(units) }
    }

    /// Hands the unit out no more; its holder keeps it until the end of the claim.
    ///
    /// - Throws: ``PoolError``, as all that is done to one unit, with `unknownUnit` if there is none of that name.
    public func drain(_ unit: String) async throws { try await operate(on: unit) { $0.isDrained = true } }

    /// Hands the unit out no more, as something is wrong with it; its holder keeps it until the end of the claim.
    ///
    /// - Parameters:
    ///   - unit: its name.
    ///   - reason: what is wrong, for people to read.
    public func bench(_ unit: String, because reason: String) async throws {
        try await operate(on: unit) { $0.benchedBecause = reason }
    }

    /// Hands a unit out again that was drained or put on the bench.
    public func restore(_ unit: String) async throws {
        try await operate(on: unit) { $0.restore() }
    }

    /// Returns all drained and benched units to service.
    ///
    /// - Throws: ``PoolError``.
    public func restoreAll() async throws {
        try await desk.decide { book in
            for name in book.units.byName.keys { book.units[name]?.restore() }
            book.assignUnits()
        }
    }

    /// Takes a unit to be clean, as an operator has looked at it.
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
    /// - Parameter kind: limits it to the units of this kind.
    /// - Throws: ``PoolError``, with `unknownUnit` if the pool has no such kind.
    public func markAllClean(kind: String? = nil) async throws {
        try await endLostClaims()
        try await desk.decide { book throws(PoolError) in
            let units: [UnitRecord] = book.units.all.filter {
                !$0.isRemoved && $0.definition.kind == kind ?? $0.definition.kind
            }
            if let kind, units.isEmpty { throw PoolError.unknownUnit(kind) }
            for unit in units where unit.claim == nil && !unit.isClean { book.units[unit.definition.name]?.markClean() }
            book.assignUnits()
        }
    }

    /// Takes units not to be clean any more, so that cleaners see to them.
    ///
    /// A unit that is in use is clean again if its holder gives it back clean.
    ///
    /// - Parameters:
    ///   - unit: its name; nil for all, as after the database was put back to an older state while no process used the pool.
    ///   - reason: why, for people to read.
    public func distrust(_ unit: String? = nil, because reason: String) async throws {
        guard let unit else { return try await desk.decide { $0.distrustAll(because: reason) } }
        try await operate(on: unit) { $0.condemn(because: reason) }
    }

    /// Keeps a unit for a person; a claim that has it goes on to its end.
    ///
    /// - Parameters:
    ///   - unit: its name.
    ///   - holder: the person.
    ///   - date: until when; a second call for the same person changes it.
    ///   - note: why, for others to read.
    /// - Throws: ``PoolError``, with `unitInUse` if it is kept for another person.
    public func reserve(_ unit: String, for holder: String, until date: Date, note: String? = nil) async throws {
        try await desk.decide { book throws(PoolError) in
            let now = book.now
            guard UnixTime(date) > now else {
                throw PoolError(.invalidArgument, "a reservation until \(UnixTime(date)) has already expired")
            }
            try book.operate(on: unit) { unit throws(PoolError) in
                if let former = unit.reservation, former.until > now, former.holder != holder {
                    throw PoolError(
                        .unitInUse,
                        "\(unit.definition.name) is reserved for \(former.holder) until \(former.until)"
                    )
                }
                unit.reservation = UnitReservation(holder: holder, note: note, until: UnixTime(date))
            }
        }
    }

    /// Ends a reservation.
    public func unreserve(_ unit: String) async throws { try await operate(on: unit) { $0.reservation = nil } }

    /// Has the pool take back the units of holders that have died: there may be no other process that has found that out.
    private func endLostClaims() async throws {
        _ = try await PoolError.translating { try await desk.refresh() }
        // Without the lock nodes, it is what the database knows.
        _ = try? await monitor.endLostClaims()
    }

    private func operate(
        on unit: String,
        _ change: @escaping @Sendable (inout UnitRecord) throws(PoolError) -> Void
    ) async throws {
        try await desk.decide { book throws(PoolError) in try book.operate(on: unit, change) }
    }

    // MARK: Holders

    /// Wants a unit back from the claim that has it.
    ///
    /// The holder is told within a second (``UnitClaim/revocation``), and its work is cancelled when its time is over. A holder that does
    /// not give the unit back even then loses its locks, and the units of the claim rest until it must have noticed.
    ///
    /// - Parameters:
    ///   - unit: one of the units of the claim, all of which are given back.
    ///   - grace: how long the holder has.
    ///   - reason: why, for the holder to read.
    /// - Returns: when the unit was given back, or taken away; at once if no claim has it.
    /// - Throws: ``PoolError``; `CancellationError`, and then the wish is still there.
    public func revoke(_ unit: String, after grace: Duration, because reason: String) async throws {
        let claim = try await desk.decide { book throws(PoolError) -> String? in
            guard let pooled = book.units[unit], !pooled.isRemoved else { throw PoolError.unknownUnit(unit) }
            guard let claim = pooled.claim, book.claims[claim]?.token != nil else { return nil }
            book.revoke(claim, after: max(grace, .zero), because: reason)
            return claim
        }
        guard let claim else { return }
        register.addObserver()
        defer { register.removeObserver() }
        let looks = register.looks.listen(keepingNewest: 1)
        monitor.start()
        for await _ in looks where desk.book.claims[claim]?.revocation == nil { return }
        throw CancellationError()
    }
}
