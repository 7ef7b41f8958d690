// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// What happens between a claim that has its units and their return.
extension ResourcePool {
    /// - Parameter wait: how long to wait for units that are kept for the claim: the pool knows of no holder.
    func lockOptions(_ claim: ClaimRecord, _ wait: WaitPolicy = .atMost(PoolBook.timeToBegin / 2)) -> LockOptions {
        // The note lets others see which database has the pool.
        LockOptions(
            ttl: configuration.lockTTL,
            wait: wait,
            label: claim.label,
            note: (configuration.note.map { $0 + "; " } ?? "") + desk.lockNote
        ).forModule
    }

    /// Runs the body with units that are kept for the claim, or seem to be free.
    ///
    /// - Returns: nil if others have them.
    func use<Value>(
        _ units: [String],
        of record: ClaimRecord,
        _ options: LockOptions,
        since asked: ContinuousClock.Instant,
        by deadline: ContinuousClock.Instant?,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (UnitClaim) async throws -> Value
    ) async throws -> Value? {
        var claim: UnitClaim?
        do {
            let value: Value? = try await redlock.withLock(units.map(desk.lockName), options: options) { lease in
                claim = try await begin(record, units, under: lease, by: deadline)
                guard let claim else { return nil }
                PoolMetrics.waited(runtime.now() - asked, for: self.name)
                return try await run(body, with: claim)
            }
            await monitor.purgeIfDue()
            return value
        } catch let error as RedlockError where claim == nil && options.wait == .never && error.mayPass {
            // Units that were not kept for the claim only seemed to be free; or the nodes did not answer, which it can wait for.
            return nil
        } catch let error as RedlockError where claim == nil && error.code == .timedOut {
            try await letRest(units, of: record, by: deadline)
            return nil
        } catch let error as RedlockError
            where claim == nil && (error.code.isOutage || error.code == .lost)
            && deadline.map({ runtime.now() < $0 }) ?? true
        {
            // A lock of its own outlasts an outage by the client's policy, and keeps no unit from others.
            let wait: WaitPolicy = deadline.map { .atMost($0 - runtime.now()) } ?? .forever
            try await redlock.acquire(desk.lockName(of: "claim " + record.name), options: lockOptions(record, wait))
                .release()
            return nil
        } catch {
            guard claim?.isRevoked == true else { throw error }
            throw PoolError(.revoked, "the units were wanted back: \(claim?.revocation?.reason ?? "")")
        }
    }

    /// Has the pool write down that the claim uses its units, and opens them.
    ///
    /// - Returns: nil if it has to wait, as others have them, or one of them cannot be used.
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
            // Shielded from cancellation, because the use is already recorded.
            try await Task(executorPreference: runtime.executor) { [desk, configuration] in
                try await desk.decide(.own()) { [rest = configuration.lockTTL] in
                    $0.decline(record.name, under: token, problems, for: rest)
                }
            }.value
            return nil
        }
        let claim = UnitClaim(record, units, under: lease, of: self)
        register.add(claim)
        monitor.start()
        return claim
    }

    /// - Returns: what the units are; nil if they are not kept for the claim any more.
    private func recordUse(
        _ record: ClaimRecord,
        _ names: [String],
        under token: Int64,
        by deadline: ContinuousClock.Instant?
    ) async throws
        -> [UnitDefinition]?
    {
        return try await desk.decide(.own(), by: storeDeadline(for: deadline)) { book throws(PoolError) in
            if book.claims[record.name] == nil, !record.isCleaning { try book.ask(record) }
            return try book.begin(record, names, under: token) ? names.compactMap { book.units[$0]?.definition } : nil
        }
    }

    /// Opens units that need it, all at the same time.
    ///
    /// - Returns: the units that can be used; and why others cannot, by their names.
    private func openUnits(
        _ definitions: [UnitDefinition],
        under lease: Lease<Fenced>
    ) async -> (units: [ClaimedUnit], problems: [String: String]) {
        guard definitions.contains(where: \.protection.needsAccess) else {
            return (definitions.map { ClaimedUnit($0, nil) }, [:])
        }
        let answers = await withTaskGroup(of: (Int, Result<ClaimedUnit, any Error>).self) { group in
            for (place, definition) in definitions.enumerated() {
                let grant = ReceivedGrant(FencedResource(desk.lockName(of: definition.name)), lease.fencingToken)
                group.addTask {
                    do {
                        let access = try await definition.open(under: grant, runtime: self.runtime) { lease.remaining }
                        return (place, .success(ClaimedUnit(definition, access)))
                    } catch {
                        return (place, .failure(error))
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        var (units, problems) = ([ClaimedUnit](), [String: String]())
        for (place, definition) in definitions.enumerated() {
            switch answers[place] {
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
        defer { register.remove(claim) }
        do {
            let value = try await Self.withOuterClaims(Self.outerClaims + [claim.name]) { try await body(claim) }
            try await claim.drain()
            await giveBackPatiently(claim)
            return value
        } catch {
            await giveBackPatiently(claim, failure: "the work of \(claim.record.label) has failed")
            throw error
        }
    }

    /// Gives a claim back; what the work came to does not depend on it.
    private func giveBackPatiently(_ claim: UnitClaim, failure: String? = nil) async {
        do {
            try await giveBack(claim, failure: failure)
        } catch {
            logger.error(
                "units could not be returned: they become unclean when their locks expire",
                metadata: ["claim": "\(claim.name)", "reason": "\(error)"]
            )
        }
    }

    /// Tells the pool that a claim has ended, and what it did not leave clean.
    ///
    /// - Parameter failure: what is wrong with all of its units; nil if nothing is.
    func giveBack(_ claim: UnitClaim, failure: String? = nil) async throws {
        // The body may have done it.
        guard !claim.isGivenBack else { return }
        let (token, trouble) = (claim.fencingToken.rawValue, claim.trouble(failure))
        try await end(claim) { $0.end(claim.record, claim.units.map(\.name), under: token, trouble: trouble) }
        PoolMetrics.gaveBack(after: runtime.now() - claim.began, uncleanCount: trouble.count, to: name)
    }

    /// Closes the units of a claim and has the pool decide about its end, also when the task of its holder is cancelled.
    func end(_ claim: UnitClaim, _ decision: @escaping @Sendable (inout PoolBook) -> Void) async throws {
        try await Task(executorPreference: runtime.executor) { [desk] in
            await claim.closeUnits()
            try await desk.decide(.own()) { decision(&$0) }
            claim.noteEnd()
        }.value
    }

    // MARK: Locks that cannot be had

    /// Has units rest that are kept for a claim, and whose locks it does not get: their holder is there, though the pool took it for gone,
    /// or never knew it.
    func letRest(_ units: [String], of record: ClaimRecord, by deadline: ContinuousClock.Instant? = nil) async throws {
        try await requireSameDatabase(units)
        let reasons = units.reduce(into: [:]) { $0[$1] = "its lock is held, though no claim has it" }
        try await desk.decide(by: storeDeadline(for: deadline)) { [ttl = configuration.lockTTL] in
            $0.rest(reasons, of: record.name, for: ttl)
        }
    }

    /// - Throws: ``PoolError`` if the holder of a unit has the pool in another database.
    private func requireSameDatabase(_ units: [String]) async throws {
        for unit in units {
            let holder = try await redlock.inspect(desk.lockName(of: unit)).holder
            guard let holder, let note = holder.note, desk.isOfOtherDatabase(note) else { continue }
            throw PoolError(
                .otherDatabase,
                "\(holder.label ?? "a client") has \(unit) by another database, which has a pool \(name) as well: have all processes use one "
                    + "database, or give one of the pools another name"
            )
        }
    }
}

extension RedlockError {
    /// Whether a claim that waits may still get the lock.
    fileprivate var mayPass: Bool { code == .timedOut || code.isOutage }
}
