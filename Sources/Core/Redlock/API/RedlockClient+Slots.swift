// SPDX-License-Identifier: Apache-2.0

internal import Hiredis
internal import LockCore

extension RedlockClient {
    /// Runs the body while holding one of several slots, so that no more than so many bodies run at a time.
    ///
    /// Each slot is a lock of its own on a quorum of nodes, with its own fencing tokens: counting holders by majority would let
    /// too many in. ``Lease/slot`` tells which it is, from 0; a store compares the tokens of each slot by itself. Slots have nothing to do with a lock of the same name.
    ///
    /// The first client to take a slot decides on the limit: another one is refused as long as a slot is held.
    ///
    /// - Parameters:
    ///   - resource: the name of what there are several of.
    ///   - limit: how many there are, 1 to 256.
    ///   - options: TTL, waiting and more.
    ///   - isolation: the actor that the caller runs on; the body runs where it was written.
    ///   - body: the work; it is given the lease of the slot.
    /// - Returns: what the body returned.
    /// - Throws: as `withLock`; `slotCountRefused` if the holders of slots have agreed on another limit.
    public func withSlot<Result>(
        of resource: String,
        limit: Int,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fenced>) async throws -> Result
    ) async throws -> Result {
        try await withLock(LockKind.slot(named: resource, count: limit), options: options, body)
    }

    /// Acquires one of several slots, waiting for it as the options say.
    ///
    /// - Parameters:
    ///   - resource: the name of what there are several of.
    ///   - limit: how many there are, 1 to 256; see ``withSlot(of:limit:options:isolation:_:)``.
    ///   - options: TTL, waiting and more.
    ///   - renewal: whether the client keeps the lease alive until it is released.
    /// - Returns: the lease of the slot; release it when the work is done.
    /// - Throws: as `acquire`; `slotCountRefused` if the holders of slots have agreed on another limit.
    public func acquireSlot(
        of resource: String,
        limit: Int,
        options: LockOptions = LockOptions(),
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced> {
        try await core.acquire(core.operation(.slot(named: resource, count: limit), options, renewal))
    }

    /// What the nodes say about one slot now, as `inspect(_:)` does about a lock.
    ///
    /// - Parameters:
    ///   - resource: the name of what there are several of.
    ///   - slot: the number of the slot, 0 to 255.
    /// - Throws: `RedlockError` with `invalidArgument` for a name or a number that cannot be used.
    public func inspect(_ resource: String, slot: Int) async throws -> LockStatus {
        try ResourceName.validate(resource)
        guard (0..<LockKind.maximumSlotCount).contains(slot) else {
            throw RedlockError(.invalidArgument, "slots have numbers from 0 to \(LockKind.maximumSlotCount - 1)")
        }
        return try await inspect(.slot(slot, of: ResourceName(resource)))
    }

    /// What the nodes say about every slot of a name; empty if there are none, as far as the nodes remember.
    ///
    /// - Parameter resource: the name of what there are several of.
    /// - Throws: `RedlockError` with `invalidArgument` for a name that cannot be used, `quorumUnavailable` if no node answers.
    public func inspectSlots(of resource: String) async throws -> [LockStatus] {
        try await inspect(slots(of: ResourceName(validating: resource)))
    }

    /// The slots of a name, as far as the nodes remember their number.
    func slots(of name: ResourceName) async throws -> [LockKind] {
        let engine: LockEngine = try await core.engine(for: .exclusive(name))
        guard engine.context.profile.isStandard else { return [] }
        try await engine.waitUntilConnected()
        let key = engine.context.profile.keys(of: .slot(name, count: 1))[.agreement]
        var count = 0
        for node in await engine.onLoop(\.nodes.nodesWithLocks) {
            guard case .success(let replies) = await engine.ask(node, [.plain(["GET", key])]),
                let agreed = replies[0].string.flatMap({ Int($0) })
            else { continue }
            count = max(count, agreed)
        }
        return LockKind.slots(0..<min(count, LockKind.maximumSlotCount), of: name)
    }

    /// Acquires one of several slots if one is free.
    ///
    /// - Returns: the lease of the slot, or nil if all are held.
    /// - Throws: as `acquireSlot`, but for `timedOut`.
    public func tryAcquireSlot(
        of resource: String,
        limit: Int,
        options: LockOptions = LockOptions(),
        renewal: Renewal = .manual
    ) async throws -> Lease<Fenced>? {
        try await core.tryAcquire(core.operation(.slot(named: resource, count: limit), options, renewal, waits: false))
    }
}
