// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
public import Redlock
import Synchronization

/// A unit that a claim has for itself.
public struct ClaimedUnit: Sendable {
    /// What the operators of the pool say of it.
    public let definition: UnitDefinition
    /// Where this claim finds it: the address at which its gate lets this holder through, the path of its file, or its port on this
    /// machine; nil for units that need no protection of that kind.
    public let address: String?
    /// The open file, locked for this claim.
    ///
    /// A child process that gets it keeps the lock until it has ended.
    public let descriptor: Int32?

    /// Its name.
    public var name: String { definition.name }

    let access: (any UnitAccess)?

    init(_ definition: UnitDefinition, _ access: (any UnitAccess)?) {
        (self.definition, self.access) = (definition, access)
        (address, descriptor) = (access?.address, access?.descriptor)
    }
}

/// Units that a claim has for itself, until it gives them back.
///
/// It is a grant: a store that compares fencing tokens refuses a holder whose time is over.
public final class UnitClaim: FencedGrant {
    /// The wish to have the units back.
    public struct Revocation: Hashable, Sendable {
        /// Why others need them.
        public let reason: String
        /// By when to give them back; after that, the work is cancelled.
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

    /// Its units, in the order of the needs.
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
    /// Names the locks of its units.
    public var fencedResources: [FencedResource] { lease.fencedResources }
    /// The number of the claim: higher than those of all that had one of its units before.
    public var fencingToken: FencingToken { lease.fencingToken }
    /// Until when the holder may count on the units, as far as is known now.
    public var endOfValidity: ContinuousClock.Instant? { lease.endOfValidity }

    init(_ record: ClaimRecord, _ units: [ClaimedUnit], under lease: Lease<Fenced>, of pool: ResourcePool) {
        (self.record, self.units, self.lease, self.pool) = (record, units, lease, pool)
        began = pool.runtime.now()
    }

    /// Its units of one kind.
    public func units(kind: String) -> [ClaimedUnit] { units.filter { $0.definition.kind == kind } }

    /// Says that a unit will not be clean when it is given back, so that a cleaner has to see to it first.
    ///
    /// - Parameters:
    ///   - unit: its name.
    ///   - trouble: why, for people to read.
    public func markUnclean(_ unit: String, because trouble: String) {
        state.withLock { $0.trouble[unit] = trouble }
    }

    /// Gives the units back, as of a claim by ``ResourcePool/tryClaim(_:named:label:priority:)``; `withClaim` does it by itself.
    ///
    /// - Throws: ``PoolError`` if the pool was not told: its units are free when their locks have ended, and are taken not to be clean.
    ///   With `incompleteTransfer`, the units were returned, but a device behind a gate lacks data.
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

    /// Whether the units are wanted back, and by when.
    ///
    /// Long work looks at it now and then, ends what it can, and returns.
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
