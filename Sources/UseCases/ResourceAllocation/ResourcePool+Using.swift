// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// The part of a claim's life cycle from the assignment of its units to their return.
extension ResourcePool {
    /// Returns the options for a claim's locks; the default wait is short, because assigned units should have no
    /// holder.
    func lockOptions(_ claim: ClaimRecord, _ wait: WaitPolicy = .atMost(PoolState.assignmentTimeout / 2)) -> LockOptions
    {
        // The note lets others see which database has the pool.
        LockOptions(
            ttl: configuration.lockTTL,
            wait: wait,
            label: claim.label,
            note: (configuration.note.map { $0 + "; " } ?? "") + store.lockNote
        ).forModule
    }

    /// Locks units that are assigned to the claim or seem to be free, and runs the body with them.
    ///
    /// - Returns: The body's result, or nil if the units could not be obtained.
    func use<Value>(
        _ units: [String],
        of record: ClaimRecord,
        _ options: LockOptions,
        since requestTime: ContinuousClock.Instant,
        by deadline: ContinuousClock.Instant?,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (UnitClaim) async throws -> Value
    ) async throws -> Value? {
        var claim: UnitClaim?
        do {
            let value: Value? = try await redlock.withLock(units.map(store.lockName), options: options) { lease in
                claim = try await begin(record, units, under: lease, by: deadline)
                guard let claim else { return nil }
                PoolMetrics.recordWait(runtime.now() - requestTime, for: self.name)
                return try await run(body, with: claim)
            }
            await monitor.purgeIfDue()
            return value
        } catch let error as RedlockError where claim == nil && options.wait == .never && error.isTimeoutOrOutage {
            // On the fast path, the units only seemed free or the nodes did not respond; the claim can wait in either
            // case.
            return nil
        } catch let error as RedlockError where claim == nil && error.code == .timedOut {
            try await startCooldown(units, of: record, by: deadline)
            return nil
        } catch let error as RedlockError
            where claim == nil && (error.code.isOutage || error.code == .lost)
            && deadline.map({ runtime.now() < $0 }) ?? true
        {
            // Acquiring a private lock waits out the outage under the client's policy, without blocking any unit.
            let wait: WaitPolicy = deadline.map { .atMost($0 - runtime.now()) } ?? .forever
            try await redlock.acquire(store.lockName(of: "claim " + record.name), options: lockOptions(record, wait))
                .release()
            return nil
        } catch {
            guard claim?.isRevoked == true else { throw error }
            throw PoolError(.revoked, "the units were wanted back: \(claim?.revocation?.reason ?? "")")
        }
    }

    /// Records in the database that the claim holds its units, and opens them.
    ///
    /// - Returns: The claim, or nil if it must wait because others have the units or one cannot be opened.
    func begin(
        _ record: ClaimRecord,
        _ names: [String],
        under lease: Lease<Fenced>,
        by deadline: ContinuousClock.Instant? = nil
    ) async throws -> UnitClaim? {
        let token = lease.fencingToken.rawValue
        guard let definitions = try await recordUse(record, names, under: token, by: deadline) else { return nil }
        let (units, problems) = await openUnits(definitions, under: lease)
        guard problems.isEmpty else {
            for unit in units { await unit.access?.close() }
            // This ignores cancellation, because the use is already recorded.
            try await runtime.finishDespiteCancellation { [store, configuration] in
                try await store.transact(.partial()) { [rest = configuration.lockTTL] in
                    $0.revertBegin(record.name, under: token, problems, for: rest)
                }
            }
            return nil
        }
        let claim = UnitClaim(record, units, under: lease, of: self)
        registry.add(claim)
        monitor.start()
        return claim
    }

    /// Records the start of the use, and returns the units' definitions, or nil if they are not assigned to the claim.
    private func recordUse(
        _ record: ClaimRecord,
        _ names: [String],
        under token: Int64,
        by deadline: ContinuousClock.Instant?
    ) async throws
        -> [UnitDefinition]?
    {
        return try await store.transact(.partial(), by: storeDeadline(for: deadline)) { poolState throws(PoolError) in
            if poolState.claims[record.name] == nil, !record.isCleaning { try poolState.enqueue(record) }
            return try poolState.begin(record, names, under: token)
                ? names.compactMap { poolState.units[$0]?.definition } : nil
        }
    }

    /// Concurrently opens the units that have a gate, file or port.
    ///
    /// - Returns: The usable units, and the reason for each unit that could not be opened, by unit name.
    private func openUnits(
        _ definitions: [UnitDefinition],
        under lease: Lease<Fenced>
    ) async -> (units: [ClaimedUnit], problems: [String: String]) {
        guard definitions.contains(where: \.protection.needsAccess) else {
            return (definitions.map { ClaimedUnit($0, nil) }, [:])
        }
        let results = await withTaskGroup(of: (Int, Result<ClaimedUnit, any Error>).self) { group in
            for (index, definition) in definitions.enumerated() {
                let grant = ReceivedGrant(FencedResource(store.lockName(of: definition.name)), lease.fencingToken)
                group.addTask {
                    do {
                        let access = try await definition.open(
                            under: grant,
                            runtime: self.runtime,
                            validity: lease.remainingProvider
                        )
                        return (index, .success(ClaimedUnit(definition, access)))
                    } catch {
                        return (index, .failure(error))
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        var units = [ClaimedUnit]()
        var problems = [String: String]()
        for (index, definition) in definitions.enumerated() {
            switch results[index] {
            case .success(let unit)?: units.append(unit)
            case .failure(let error)?: problems[definition.name] = "\(error)"
            case nil: break
            }
        }
        return (units, problems)
    }

    private func run<Value>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (UnitClaim) async throws -> Value,
        with claim: UnitClaim
    ) async throws -> Value {
        defer { registry.remove(claim) }
        do {
            let value = try await Self.withOuterClaims(Self.outerClaims + [claim.name]) { try await body(claim) }
            try await claim.drain()
            await giveBackLoggingErrors(claim)
            return value
        } catch {
            await giveBackLoggingErrors(claim, failure: "the work of \(claim.record.label) has failed")
            throw error
        }
    }

    /// Returns a claim's units, and only logs a failure, so that the body's result or error is preserved.
    private func giveBackLoggingErrors(_ claim: UnitClaim, failure: String? = nil) async {
        do {
            try await giveBack(claim, failure: failure)
        } catch {
            logger.error(
                "units could not be returned: they become unclean when their locks expire",
                metadata: ["claim": "\(claim.name)", "reason": "\(error)"]
            )
        }
    }

    /// Records that a claim has ended, and which units it left unclean.
    ///
    /// - Parameter failure: A reason to mark all of the claim's units unclean, if there is one.
    func giveBack(_ claim: UnitClaim, failure: String? = nil) async throws {
        // The body may already have returned the units.
        guard !claim.isGivenBack else { return }
        let token = claim.fencingToken.rawValue
        let uncleanReasons = claim.uncleanReasons(failure)
        try await end(claim) { $0.end(claim.record, claim.units.map(\.name), under: token, trouble: uncleanReasons) }
        PoolMetrics.recordReturn(after: runtime.now() - claim.began, uncleanCount: uncleanReasons.count, to: name)
    }

    /// Closes a claim's units and commits its end, even if the holder's task is cancelled.
    func end(_ claim: UnitClaim, _ decision: @escaping @Sendable (inout PoolState) -> Void) async throws {
        // The units must be closed before their locks are released, however long that takes.
        await Task(executorPreference: runtime.executor) { await claim.closeUnits() }.value
        try await runtime.finishDespiteCancellation { [store] in
            try await store.transact(.partial()) { decision(&$0) }
            claim.markGivenBack()
        }
    }

    // MARK: Unavailable locks

    /// Starts a cooldown for assigned units whose locks could not be acquired.
    ///
    /// Their holder is alive, although the pool has presumed it dead or has no record of it.
    func startCooldown(_ units: [String], of record: ClaimRecord, by deadline: ContinuousClock.Instant? = nil)
        async throws
    {
        try await requireSameDatabase(units)
        let reasons = units.reduce(into: [:]) { $0[$1] = "its lock is held, though no claim has it" }
        try await store.transact(by: storeDeadline(for: deadline)) { [ttl = configuration.lockTTL] in
            $0.startCooldown(reasons, of: record.name, for: ttl)
        }
    }

    /// Throws `otherDatabase` if a unit's lock is held for a pool with the same name in a different database.
    private func requireSameDatabase(_ units: [String]) async throws {
        for unit in units {
            let holder = try await redlock.inspect(store.lockName(of: unit)).holder
            guard let holder, let note = holder.note, store.isOfOtherDatabase(note) else { continue }
            throw PoolError(
                .otherDatabase,
                "\(holder.label ?? "a client") has \(unit) by another database, which has a pool \(name) as well: have all processes use one "
                    + "database, or give one of the pools another name"
            )
        }
    }
}

extension RedlockError {
    /// Whether the error is a timeout or an outage, so that a waiting claim may still acquire the lock.
    fileprivate var isTimeoutOrOutage: Bool { code == .timedOut || code.isOutage }
}
