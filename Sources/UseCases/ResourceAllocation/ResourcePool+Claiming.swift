// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import LockCore
import Logging
public import Redlock

extension ResourcePool {
    /// Which claims the task runs in, the innermost last.
    @TaskLocal static var outerClaims: [String] = []

    /// Runs the body as part of claims of another process, which waits for this one.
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

    /// Runs the body with units of the pool, and gives them back.
    ///
    /// If the body throws, its units are taken not to be clean: a cleaner has to see to them before the next claim gets them.
    /// If it returns, the claim lasts until the devices behind gates have all that it has sent, or throws `incompleteTransfer`.
    ///
    /// - Parameters:
    ///   - request: what is needed; the claim gets all of it, or waits.
    ///   - name: a name for the claim, such as the number of a job: asked for again after a crash, it has the same place in the line. 1 to
    ///     200 signs of ASCII.
    ///   - label: who asks, as others who wait see it; by default the label of the client. Its first 128 bytes are kept.
    ///   - priority: each step counts as much as a minute of waiting; -100 to 100.
    ///   - wait: how long to wait for the units.
    ///   - isolation: the actor that the caller runs on; the body runs where it was written.
    ///   - body: the work. It is cancelled when the lease of its units is lost, and when they are wanted back and its time is over.
    /// - Returns: what the body returned.
    /// - Throws: ``PoolError``; `RedlockError`, with `lost` if the lease was lost, and with `quorumUnavailable` if too few lock nodes
    ///   can be used; what the body throws; `CancellationError`, and then the claim is not in the line any more.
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
        try register.open(record.name)
        defer { register.close(record.name) }
        let asked = runtime.now()
        let deadline: ContinuousClock.Instant? = wait.deadline(from: asked)
        do {
            // Most units are free when they are asked for: with their locks at hand, one transaction decides all.
            let likelyUnits = desk.book.likelyUnits(for: request)
            if !likelyUnits.isEmpty {
                let options = lockOptions(record, .never)
                if let value = try await use(likelyUnits, of: record, options, since: asked, by: deadline, body) {
                    return value
                }
            }
            var isNew = true
            while true {
                let units = try await assignedUnits(of: record, isNew: isNew, by: deadline)
                if let value = try await use(units, of: record, lockOptions(record), since: asked, by: deadline, body) {
                    return value
                }
                isNew = false
            }
        } catch {
            // Others would wait for a claim that is left in the line. After its end it is not there any more.
            await abandon(record)
            throw error
        }
    }

    /// Runs the body with a TCP port of this machine, for a server that the body starts.
    ///
    /// The port is one of the units of the kind `port` (``UnitDefinition/ports(_:)``). It is bound all the time, so that no other program
    /// takes it before the server listens; servers that set `SO_REUSEADDR`, as nearly all do, can listen on it.
    ///
    /// - Parameters:
    ///   - wait: how long to wait for a port.
    ///   - isolation: the actor that the caller runs on; the body runs where it was written.
    ///   - body: is given the number of the port.
    /// - Returns: what the body returned.
    /// - Throws: as `withClaim`.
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

    /// Claims units if they are free.
    ///
    /// The lease is renewed until ``UnitClaim/giveBack()`` is called, or this process ends. Nothing is cancelled when it is lost: look at
    /// ``UnitClaim/lease``.
    ///
    /// - Parameters: as those of `withClaim`.
    /// - Returns: nil if the claim would have to wait.
    /// - Throws: ``PoolError``; `RedlockError`; `CancellationError`.
    public func tryClaim(
        _ request: UnitRequest,
        named name: String? = nil,
        label: String? = nil,
        priority: Int = 0
    ) async throws -> UnitClaim? {
        let record = try newClaim(request, named: name, label: label, priority: priority)
        try register.open(record.name)
        defer { register.close(record.name) }
        do {
            let units = try await unitsKept(for: record, takingBack: true, inPlaceOfOthers: false)
            let locks = units.map(desk.lockName)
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
            client: desk.client,
            label: label ?? redlock.label,
            priority: priority,
            outerClaims: Self.outerClaims,
            lockTTL: configuration.lockTTL
        )
    }

    // MARK: Waiting

    /// Leaves the database a minimum time, so that a claim that does not wait can still be decided.
    func storeDeadline(for deadline: ContinuousClock.Instant?) -> ContinuousClock.Instant? {
        deadline.map { max($0, runtime.now() + .seconds(5)) }
    }

    /// Gets into the line, and waits there until all units of the claim are kept for it.
    ///
    /// - Parameter isNew: whether it takes the place of a process that waits under the same name, as a process does that was started again.
    private func assignedUnits(
        of record: ClaimRecord,
        isNew: Bool,
        by deadline: ContinuousClock.Instant?
    ) async throws -> [String] {
        var isNew = isNew
        while true {
            // Nothing else would find out in so short a time that a holder has died.
            let mustHurry = deadline.map { $0 - runtime.now() < .seconds(2) } ?? false
            let units = try await unitsKept(
                for: record,
                takingBack: isNew && mustHurry,
                inPlaceOfOthers: isNew,
                isRepeat: !isNew,
                by: deadline
            )
            isNew = false
            guard units.isEmpty else { return units }
            let laterUnits = try await wait(for: record, by: deadline)
            guard laterUnits.isEmpty else { return laterUnits }
        }
    }

    /// Gets into the line, or finds out what has become of the claim.
    ///
    /// - Parameters:
    ///   - takingBack: whether the units of holders that have died are taken back first, if no others are free.
    ///   - inPlaceOfOthers: as in `PoolBook.ask`.
    /// - Returns: the units that are kept for the claim; none if it has to wait.
    private func unitsKept(
        for record: ClaimRecord,
        takingBack: Bool,
        inPlaceOfOthers: Bool,
        isRepeat: Bool = false,
        by deadline: ContinuousClock.Instant? = nil
    ) async throws -> [String] {
        func ask() async throws -> [String] {
            try await desk.decide(PoolScope(record), by: storeDeadline(for: deadline)) { book throws(PoolError) in
                try book.ask(record, inPlaceOfOthers: inPlaceOfOthers)
                book.extendHeartbeat(of: record.client)
                return book.claims[record.name]?.units ?? []
            }
        }
        let units: [String]
        do {
            units = try await ask()
        } catch let error as PoolError where error.code == .databaseRestored && isRepeat {
            // A waiting claim goes on waiting, for the cleaners.
            units = try await ask()
        }
        guard units.isEmpty, takingBack, try await monitor.endLostClaims() else { return units }
        return try await ask()
    }

    private func wait(for record: ClaimRecord, by deadline: ContinuousClock.Instant?) async throws -> [String] {
        var timer: Task<Void, any Error>?
        defer { timer?.cancel() }
        return try await register.units(of: record) {
            timer = deadline.map { deadline in
                Task(executorPreference: runtime.executor) { [self] in
                    try await runtime.sleep(for: deadline - runtime.now())
                    register.end(record.name, throwing: timeout(of: record))
                }
            }
            monitor.start()
            register.notify(of: desk.book)
        }
    }

    private func timeout(of record: ClaimRecord) -> PoolError {
        let reason = desk.book.explanation(of: record.name).map { ": \($0.text(at: desk.book.now.date))" } ?? ""
        return PoolError(.timedOut, "\(record.request) was not free in time\(reason)")
    }

    /// Withdraws a failed claim; if the database is blocked, that continues in the background.
    private func abandon(_ record: ClaimRecord) async {
        // A cancelled claim has no wait limit to keep, and its process may be about to exit.
        let limit: Duration = .seconds(Task.isCancelled ? 10 : 2)
        _ = await Task(executorPreference: runtime.executor) { [self] in
            try await runtime.withTimeLimit(limit, throwing: CancellationError()) {
                try await self.withdraw(record)
            }
        }.result
    }

    /// Takes a claim out of the line, also when its task is cancelled: others would wait for it.
    func withdraw(_ record: ClaimRecord) async throws {
        try await Task(executorPreference: runtime.executor) { [desk] in
            try await desk.decide(.own()) { $0.withdraw(record) }
        }.value
    }
}

extension WaitPolicy {
    /// By when the waiting is over; nil for never.
    fileprivate func deadline(from now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        switch self {
        case .never: now
        case .atMost(let time): now + time
        default: nil
        }
    }
}
