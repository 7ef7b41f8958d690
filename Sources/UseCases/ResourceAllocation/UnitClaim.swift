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
        self.definition = definition
        self.access = access
        address = access?.address
        descriptor = access?.descriptor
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
        var uncleanReasons: [String: String] = [:]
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
    /// The time at which the claim began to use its units.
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
        self.record = record
        self.units = units
        self.lease = lease
        self.pool = pool
        began = pool.runtime.now()
    }

    /// Closes the units of a dropped claim when its lease has ended, because its work may use them until then.
    deinit {
        guard state.withLock(\.areUnitsOpen), units.contains(where: { $0.access != nil }) else { return }
        Task(executorPreference: pool.runtime.executor) {
            [units, runtime = pool.runtime, remaining = lease.remainingProvider] in
            while remaining() > .zero { try await runtime.sleep(for: min(remaining(), .seconds(1))) }
            for unit in units { await unit.access?.close() }
        }
    }

    /// Returns the claimed units of one kind.
    public func units(kind: String) -> [ClaimedUnit] { units.filter { $0.definition.kind == kind } }

    /// Reports a fault in the named unit, so that it is returned unclean.
    public func markUnclean(_ unit: String, because trouble: String) {
        state.withLock { $0.uncleanReasons[unit] = trouble }
    }

    /// Returns the units of a claim from ``ResourcePool/tryClaim(_:named:label:priority:)``; `withClaim` does so
    /// itself.
    ///
    /// - Throws: ``PoolError`` if the return was not recorded; the units then count as unclean once their locks end.
    ///   With `incompleteTransfer`, the units were returned, but a device behind a gate may lack data.
    public func giveBack() async throws {
        defer { pool.registry.remove(self) }
        try? await drain()
        let result: Result<Void, any Error>
        do { result = .success(try await pool.giveBack(self)) } catch { result = .failure(error) }
        await lease.release()
        try result.get()
        await pool.monitor.purgeIfDue()
        if let transferError { throw transferError }
    }

    private var gates: [(unit: String, tunnel: GateTunnelClient)] {
        units.compactMap { unit in (unit.access as? GateTunnelClient).map { (unit.name, $0) } }
    }

    /// The error from a drain that found that a device may lack data.
    package var transferError: PoolError? { state.withLock { $0.transferError } }

    /// Limits the wait for gates to deliver pending data, but to no less than the minimum drain time.
    package func limitDrain(to time: Duration) {
        for gate in gates { gate.tunnel.limitDrain(to: time) }
    }

    /// Waits until the devices behind gates have received all data, and marks a unit unclean if data was lost.
    func drain() async throws(PoolError) {
        guard !gates.isEmpty, state.withLock(\.areUnitsOpen) else { return }
        await withDiscardingTaskGroup { group in
            for (unit, tunnel) in gates {
                group.addTask { [self] in
                    guard let loss = await tunnel.drain()?.printable() else { return }
                    state.withLock { state in
                        state.uncleanReasons[unit] = state.uncleanReasons[unit] ?? "a transfer was cut short: \(loss)"
                        state.transferError = PoolError(.incompleteTransfer, "data for \(unit) may be lost: \(loss)")
                    }
                }
            }
        }
        if let transferError { throw transferError }
    }

    /// Whether the end of the claim is recorded in the database.
    var isGivenBack: Bool { state.withLock { $0.isGivenBack } }
    func markGivenBack() { state.withLock { $0.isGivenBack = true } }

    /// Closes the units' gates, files and ports at most once, because a closed file descriptor may be reused.
    func closeUnits() async {
        let mustClose = state.withLock { state in
            defer { state.areUnitsOpen = false }
            return state.areUnitsOpen
        }
        guard mustClose else { return }
        limitDrain(to: .zero)
        for unit in units { await unit.access?.close() }
    }

    /// Returns the reason for each unit that is unclean, by unit name.
    ///
    /// - Parameter failure: A reason that applies to every unit without a more specific one, if there is one.
    func uncleanReasons(_ failure: String?) -> [String: String] {
        let trouble = state.withLock { $0.uncleanReasons }
        guard let failure else { return trouble }
        return units.reduce(into: trouble) { $0[$1.name] = $0[$1.name] ?? failure }
    }

    // MARK: Revocation

    /// The pending revocation, or `nil` if there is none.
    ///
    /// Long-running work should poll it and return before its deadline.
    public var revocation: Revocation? { state.withLock { $0.revocation } }

    /// Whether the work was cancelled because a revocation's deadline passed.
    var isRevoked: Bool { state.withLock { $0.isRevoked } }

    /// Records a revocation, and cancels the work if its deadline has passed.
    func applyRevocation(_ revocation: ClaimRecord.Revocation, at now: UnixTime) {
        let isOver = revocation.until <= now
        state.withLock { state in
            state.revocation = Revocation(reason: revocation.reason, deadline: revocation.until.date)
            state.isRevoked = state.isRevoked || isOver
        }
        if isOver { lease.cancelBody() }
    }
}
