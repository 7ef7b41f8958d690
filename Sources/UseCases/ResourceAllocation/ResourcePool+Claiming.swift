// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LockCore
import Logging
public import Redlock

extension ResourcePool {
    /// The names of the claims that enclose the current task, innermost last.
    @TaskLocal static var outerClaims: [String] = []

    /// Runs the body as if nested in the given claims, such as those of a parent process that waits for this one.
    package static func withOuterClaims<Value>(
        _ claims: [String],
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) () async throws -> Value
    ) async rethrows -> Value {
        try await $outerClaims.withValue(claims) {
            // The capture keeps the body on the caller's actor.
            _ = isolation
            return try await body()
        }
    }

    /// Claims units atomically, runs the body, and returns the units to the pool.
    ///
    /// If the body throws, units that need cleaning become unclean. If it returns, the claim lasts until devices behind
    /// gates have acknowledged all data, or throws `incompleteTransfer`.
    ///
    /// - Parameters:
    ///   - request: The units to claim, all at once.
    ///   - name: A unique name of 1 to 200 printable ASCII characters, such as a job ID; random by default. After a
    ///     crash, the same name regains its place in the queue within 10 minutes.
    ///   - label: The holder's display name, cut to 128 bytes; defaults to the client's label.
    ///   - priority: A value in -100...100; each point counts as a minute of waiting.
    ///   - wait: The limit on waiting for the units.
    ///   - isolation: The caller's actor isolation.
    ///   - body: The work, which is cancelled if the lease is lost or a revocation's deadline passes.
    /// - Returns: The result of the body.
    /// - Throws: ``PoolError``; `RedlockError` with `lost` or `quorumUnavailable`; `CancellationError`, also at a
    ///   graceful shutdown, which removes the claim from the queue; any error from the body.
    public func withClaim<Value>(
        _ request: UnitRequest,
        named name: String? = nil,
        label: String? = nil,
        priority: Int = 0,
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (UnitClaim) async throws -> Value
    ) async throws -> Value {
        let record = try newClaim(request, named: name, label: label, priority: priority)
        try registry.open(record.name)
        defer { registry.close(record.name) }
        let requestTime = runtime.now()
        let deadline: ContinuousClock.Instant? = wait.deadline(from: requestTime)
        // A claim that does not wait never stays in the queue, and a nested one may block the claims ahead of it.
        let place: ClaimThrottle.Place? = wait == .never || !record.outerClaims.isEmpty ? nil : throttle.enter(record)
        defer { place.map(throttle.leave) }
        var throttledTime: Duration = .zero
        if let turn = place?.turn {
            try await self.wait(for: turn, of: record, by: deadline)
            throttledTime = runtime.now() - requestTime
        }
        nonisolated(nonsending) func work(_ claim: UnitClaim) async throws -> Value {
            place.map(throttle.leave)
            return try await body(claim)
        }
        do {
            // Units are usually free, so the fast path locks the likely ones first and then needs only one transaction.
            let likelyUnits = store.poolState.likelyUnits(for: request)
            if !likelyUnits.isEmpty {
                let options = lockOptions(record, .never)
                if let value = try await use(likelyUnits, of: record, options, since: requestTime, by: deadline, work) {
                    return value
                }
            }
            var isNew = true
            while true {
                let units = try await assignedUnits(of: record, isNew: isNew, after: throttledTime, by: deadline)
                if let value = try await use(
                    units,
                    of: record,
                    lockOptions(record),
                    since: requestTime,
                    by: deadline,
                    work
                ) {
                    return value
                }
                isNew = false
            }
        } catch {
            // A claim left in the queue would block others. Withdrawing a claim that has ended does nothing.
            await abandon(record)
            throw error
        }
    }

    /// Runs the body with a TCP port of this machine, for a server that the body starts.
    ///
    /// Claims a unit from ``UnitDefinition/ports(_:)`` and passes its number to the body. The port stays bound so that
    /// no other program takes it; the server must set `SO_REUSEADDR` to listen on it.
    ///
    /// - Throws: The same errors as `withClaim`.
    public func withPort<Value>(
        wait: WaitPolicy = .forever,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Int) async throws -> Value
    ) async throws -> Value {
        try await withClaim(UnitRequest("port"), wait: wait) { claim in
            guard case .port(let number)? = claim.units.first?.definition.protection else {
                throw PoolError(.invalidArgument, "units of the kind port must be protected as ports")
            }
            return try await body(number)
        }
    }

    /// Claims units without waiting.
    ///
    /// The lease is renewed until ``UnitClaim/giveBack()`` is called; if the claim is dropped instead, it expires.
    /// Losing it cancels nothing, so check ``UnitClaim/lease``. The parameters are those of `withClaim`.
    ///
    /// - Returns: The claim, or `nil` if it would have to wait.
    /// - Throws: ``PoolError``, `RedlockError` or `CancellationError`.
    public func tryClaim(
        _ request: UnitRequest,
        named name: String? = nil,
        label: String? = nil,
        priority: Int = 0
    ) async throws -> UnitClaim? {
        let record = try newClaim(request, named: name, label: label, priority: priority)
        try registry.open(record.name)
        defer { registry.close(record.name) }
        do {
            let units = try await requestAssignment(for: record, takingBack: true, inPlaceOfOthers: false)
            let locks = units.map(store.lockName)
            if !locks.isEmpty,
                let lease = try await redlock.tryAcquire(
                    locks,
                    options: lockOptions(record, .never),
                    renewal: .automatic
                )
            {
                do {
                    if let claim = try await begin(record, units, under: lease) { return claim }
                } catch {
                    await lease.release()
                    throw error
                }
                await lease.release()
            }
            try await withdraw(record)
            return nil
        } catch {
            await abandon(record)
            throw error
        }
    }

    private func newClaim(
        _ request: UnitRequest,
        named name: String?,
        label: String?,
        priority: Int
    ) throws(PoolError) -> ClaimRecord {
        try request.validate()
        guard (-100...100).contains(priority) else {
            throw PoolError(.invalidArgument, "a priority must be between -100 and 100, not \(priority)")
        }
        if let name, !(1...200).contains(name.utf8.count) || !name.utf8.allSatisfy({ (0x20...0x7E).contains($0) }) {
            throw PoolError(
                .invalidArgument,
                "a claim name must have 1 to 200 ASCII characters, unlike \"\(name)\""
            )
        }
        return ClaimRecord(
            name: name ?? String(runtime.randomBits(), radix: 36),
            request: request,
            client: store.client,
            label: label ?? redlock.label,
            priority: priority,
            outerClaims: Self.outerClaims,
            lockTTL: configuration.lockTTL
        )
    }

    // MARK: Waiting

    /// Returns a deadline at least 5 s away, so that even a claim that does not wait has time for its transaction.
    func storeDeadline(for deadline: ContinuousClock.Instant?) -> ContinuousClock.Instant? {
        deadline.map { max($0, runtime.now() + .seconds(5)) }
    }

    /// Waits for a claim's turn in the throttle.
    private func wait(for turn: AsyncStream<Never>, of record: ClaimRecord, by deadline: ContinuousClock.Instant?)
        async throws
    {
        @Sendable func awaitTurn() async throws {
            for await _ in turn {}
            try Task.checkCancellation()
        }
        let reason: String = "\(ClaimThrottle.limit) identical claims of this process were ahead of it"
        let timeout: PoolError = PoolError(.timedOut, "\(record.request) was not free in time: \(reason)")
        // If no claim is waiting for units, the throttle only delays a burst, which gets as long as a transaction.
        let end: ContinuousClock.Instant? = registry.hasWaiters ? deadline : storeDeadline(for: deadline)
        try await runtime.waitUnlessShutDown(withGraceOf: redlock) {
            guard let end else { return try await awaitTurn() }
            try await runtime.withTimeLimit(end - runtime.now(), throwing: timeout, awaitTurn)
        }
    }

    /// Joins the queue, and waits until all units of the claim are assigned.
    ///
    /// - Parameters:
    ///   - isNew: Whether this is the first attempt, which takes over from any other process that waits under the same
    ///     name, as is needed after a restart.
    ///   - throttledTime: The time that the claim has already waited in this process.
    private func assignedUnits(
        of record: ClaimRecord,
        isNew: Bool,
        after throttledTime: Duration,
        by deadline: ContinuousClock.Instant?
    ) async throws -> [String] {
        var isNew = isNew
        while true {
            // The monitor would not detect a dead holder before so short a deadline.
            let mustHurry = deadline.map { $0 - runtime.now() < .seconds(2) } ?? false
            let units = try await requestAssignment(
                for: record,
                takingBack: isNew && mustHurry,
                inPlaceOfOthers: isNew,
                isRepeat: !isNew,
                after: throttledTime,
                by: deadline
            )
            isNew = false
            guard units.isEmpty else { return units }
            let laterUnits: [String] = try await runtime.waitUnlessShutDown(withGraceOf: redlock) {
                try await wait(for: record, by: deadline)
            }
            guard laterUnits.isEmpty else { return laterUnits }
        }
    }

    /// Joins the queue, or checks the state of a claim that is already in it.
    ///
    /// - Parameters:
    ///   - takingBack: Whether to reclaim the units of dead holders and try again if no units are free.
    ///   - inPlaceOfOthers: Whether to take over from another process that waits under the same name.
    /// - Returns: The assigned units; empty if the claim must wait.
    private func requestAssignment(
        for record: ClaimRecord,
        takingBack: Bool,
        inPlaceOfOthers: Bool,
        isRepeat: Bool = false,
        after throttledTime: Duration = .zero,
        by deadline: ContinuousClock.Instant? = nil
    ) async throws -> [String] {
        func ask() async throws -> [String] {
            try await store.transact(PoolScope(record), by: storeDeadline(for: deadline)) {
                poolState throws(PoolError) in
                try poolState.enqueue(record, inPlaceOfOthers: inPlaceOfOthers, after: throttledTime)
                poolState.extendHeartbeat(of: record.client)
                return poolState.claims[record.name]?.units ?? []
            }
        }
        let units: [String]
        do {
            units = try await ask()
        } catch let error as PoolError where error.code == .databaseRestored && isRepeat {
            // A claim that was already waiting survives a restore, and waits for the units to be cleaned.
            units = try await ask()
        }
        guard units.isEmpty, takingBack, try await monitor.endLostClaims() else { return units }
        return try await ask()
    }

    private func wait(for record: ClaimRecord, by deadline: ContinuousClock.Instant?) async throws -> [String] {
        var timer: Task<Void, any Error>?
        defer { timer?.cancel() }
        return try await registry.units(of: record) {
            timer = deadline.map { deadline in
                Task(executorPreference: runtime.executor) { [self] in
                    try await runtime.sleep(for: deadline - runtime.now())
                    registry.end(record.name, throwing: timeout(of: record))
                }
            }
            monitor.start()
            registry.notify(of: store.poolState)
        }
    }

    private func timeout(of record: ClaimRecord) -> PoolError {
        let reason =
            store.poolState.explanation(of: record.name).map { ": \($0.text(at: store.poolState.now.date))" } ?? ""
        return PoolError(.timedOut, "\(record.request) was not free in time\(reason)")
    }

    /// Withdraws a failed claim; if the database is blocked, that continues in the background.
    private func abandon(_ record: ClaimRecord) async {
        // A cancelled claim has no wait limit to keep, and its process may be about to exit, so it waits longer.
        if Task.isCancelled {
            try? await withdraw(record)
        } else {
            try? await runtime.withTimeLimit(.seconds(2), throwing: CancellationError()) {
                try await self.withdraw(record)
            }
        }
    }

    /// Removes a claim from the queue, even if the task is cancelled, because it would otherwise block other claims.
    func withdraw(_ record: ClaimRecord) async throws {
        try await runtime.finishDespiteCancellation { [store] in
            try await store.transact(.partial()) { $0.withdraw(record) }
        }
    }
}

extension WaitPolicy {
    /// Returns the deadline of the wait, or nil if it is unlimited.
    fileprivate func deadline(from now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        switch self {
        case .never: now
        case .atMost(let time): now + time
        default: nil
        }
    }
}
