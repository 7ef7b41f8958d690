// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
public import Redlock
import Synchronization

/// A unit that a claim holds exclusively.
public struct ClaimedUnit: Sendable {
    /// The definition of the unit.
    public let definition: UnitDefinition
    /// The claim's gate address, file path or local port for the unit; `nil` for other protections.
    public let address: String?
    /// The open, locked file descriptor of a file unit; `nil` for other units.
    ///
    /// A child process that inherits it keeps the lock until it exits.
    public let descriptor: Int32?

    /// The name of the unit.
    public var name: String { definition.name }

    let access: (any UnitAccess)?

    init(_ definition: UnitDefinition, _ access: (any UnitAccess)?) {
        (self.definition, self.access) = (definition, access)
        (address, descriptor) = (access?.address, access?.descriptor)
    }
}

/// An exclusive claim on units of a pool.
///
/// Pass it to a store that checks fencing tokens to reject writes from stale holders.
public final class UnitClaim: FencedGrant {
    /// A request to return the units.
    public struct Revocation: Hashable, Sendable {
        /// The reason for the revocation.
        public let reason: String
        /// The time at which the work is cancelled unless the units have been returned.
        public let deadline: Date
    }

    private struct State {
        var trouble: [String: String] = [:]
        var revocation: Revocation?
        var isRevoked = false
        var areUnitsOpen = true
        var isGivenBack = false
        var transferError: PoolError?
    }

    /// The claimed units, in the order of the request's needs.
    public let units: [ClaimedUnit]
    /// The lock on all of its units.
    public let lease: Lease<Fenced>
    let record: ClaimRecord
    /// When it began to use its units.
    let began: ContinuousClock.Instant
    private let pool: ResourcePool
    private let state = Mutex(State())

    /// The name of the claim.
    public var name: String { record.name }
    /// The resources that the claim's locks fence.
    public var fencedResources: [FencedResource] { lease.fencedResources }
    /// The fencing token, which is higher than that of every previous claim on any of these units.
    public var fencingToken: FencingToken { lease.fencingToken }
    /// The instant until which the lease is currently known to be valid.
    public var endOfValidity: ContinuousClock.Instant? { lease.endOfValidity }

    init(_ record: ClaimRecord, _ units: [ClaimedUnit], under lease: Lease<Fenced>, of pool: ResourcePool) {
        (self.record, self.units, self.lease, self.pool) = (record, units, lease, pool)
        began = pool.runtime.now()
    }

    /// Returns the claimed units of one kind.
    public func units(kind: String) -> [ClaimedUnit] { units.filter { $0.definition.kind == kind } }

    /// Reports a fault in the named unit, so that it is returned unclean.
    public func markUnclean(_ unit: String, because trouble: String) {
        state.withLock { $0.trouble[unit] = trouble }
    }

    /// Returns the units of a claim from ``ResourcePool/tryClaim(_:named:label:priority:)``; `withClaim` does so
    /// itself.
    ///
    /// - Throws: ``PoolError`` if the return was not recorded; the units then count as unclean once their locks end.
    ///   With `incompleteTransfer`, the units were returned, but a device behind a gate may lack data.
    public func giveBack() async throws {
        defer { pool.register.remove(self) }
        try? await drain()
        let told: Result<Void, any Error>
        do { told = .success(try await pool.giveBack(self)) } catch { told = .failure(error) }
        await lease.release()
        try told.get()
        await pool.monitor.purgeIfDue()
        if let transferError { throw transferError }
    }

    private var gates: [(unit: String, passage: GatePassage)] {
        units.compactMap { unit in (unit.access as? GatePassage).map { (unit.name, $0) } }
    }

    /// Set if a drain has found that a device lacks data.
    package var transferError: PoolError? { state.withLock { $0.transferError } }

    /// Ends a drain after this time, or after the brief drain of failed work if that is longer.
    package func limitDrain(to time: Duration) {
        for gate in gates { gate.passage.limitDrain(to: time) }
    }

    /// Waits until the devices behind gates have all that was sent to them, and marks the others unclean.
    func drain() async throws(PoolError) {
        guard !gates.isEmpty, state.withLock(\.areUnitsOpen) else { return }
        await withDiscardingTaskGroup { group in
            for (unit, passage) in gates {
                group.addTask { [self] in
                    guard let loss = await passage.drain()?.printable() else { return }
                    state.withLock { state in
                        state.trouble[unit] = state.trouble[unit] ?? "a transfer was cut short: \(loss)"
                        state.transferError = PoolError(.incompleteTransfer, "data for \(unit) may be lost: \(loss)")
                    }
                }
            }
        }
        if let transferError { throw transferError }
    }

    /// Whether the pool knows that the claim has ended.
    var isGivenBack: Bool { state.withLock { $0.isGivenBack } }
    func noteEnd() { state.withLock { $0.isGivenBack = true } }

    /// Closes what is open of its units, once: the number of a closed file may soon be that of another one.
    func closeUnits() async {
        let mustClose = state.withLock { state in
            defer { state.areUnitsOpen = false }
            return state.areUnitsOpen
        }
        guard mustClose else { return }
        limitDrain(to: .zero)
        for unit in units { await unit.access?.close() }
    }

    /// Why units are not clean, by their names.
    ///
    /// - Parameter failure: what is wrong with all of them that nothing else was said of; nil if nothing is.
    func trouble(_ failure: String?) -> [String: String] {
        let trouble = state.withLock { $0.trouble }
        guard let failure else { return trouble }
        return units.reduce(into: trouble) { $0[$1.name] = $0[$1.name] ?? failure }
    }

    // MARK: Revocation

    /// The pending revocation, or `nil` if there is none.
    ///
    /// Long-running work should poll it and return before its deadline.
    public var revocation: Revocation? { state.withLock { $0.revocation } }

    /// Whether the work was cancelled because its units were wanted back.
    var isRevoked: Bool { state.withLock { $0.isRevoked } }

    /// Takes note of the wish to have the units back, and cancels the work when its time is over.
    func take(_ revocation: ClaimRecord.Revocation, at now: UnixTime) {
        let isOver = revocation.until <= now
        state.withLock { state in
            state.revocation = Revocation(reason: revocation.reason, deadline: revocation.until.date)
            state.isRevoked = state.isRevoked || isOver
        }
        if isOver { lease.cancelBody() }
    }
}
