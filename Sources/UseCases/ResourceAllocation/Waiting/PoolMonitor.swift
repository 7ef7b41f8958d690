// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock

/// Looks after a pool as long as this process has claims or cleaners there: tells that it is there, learns what others have decided, and
/// finds out whose holders are gone.
struct PoolMonitor: Sendable {
    /// How often holders are looked at.
    private static let roundTime = Duration.seconds(1)

    let register: ClaimRegister
    let desk: PoolDesk
    let redlock: RedlockClient
    let configuration: ResourcePool.Configuration
    let logger: Logger
    let outage: OutageLog
    let cleanup: PeriodicCleanup

    private var runtime: Runtime { redlock.runtime }

    /// Begins to look after the pool, unless that has begun.
    func start() {
        guard register.beginMonitoring() else { return }
        // A task of its own: the other claims do not end with the first.
        Task(executorPreference: runtime.executor) {
            await withDiscardingTaskGroup { group in
                group.addTask(executorPreference: runtime.executor) { await followChanges() }
                group.addTask(executorPreference: runtime.executor) { await followCalls() }
                repeat {
                    let start: ContinuousClock.Instant = runtime.now()
                    repeat { try? await runtime.sleep(for: Self.roundTime) } while runtime.now() - start < pollDelay
                    do { try await makeRound() } catch { outage.failed(error) }
                } while !register.endMonitoringIfEmpty()
                group.cancelAll()
            }
        }
    }

    private var pollDelay: Duration { register.hasOnlyOneWaiter ? desk.book.pollDelay(of: desk.client) : .zero }

    /// Reads the pool whenever another process has assigned units to this one, until the task is cancelled.
    private func followCalls() async {
        guard await wait(until: { register.hasWaiters }) else { return }
        await redlock.forEachCall {
            if register.hasWaiters {
                _ = try? await Retry(runtime, for: PoolBook.timeToBegin).run { try await desk.refresh() }
            }
        }
    }

    /// Defers a subscription until it is needed; returns false if the task is cancelled first.
    private func wait(until condition: () -> Bool) async -> Bool {
        let reads: AsyncStream<Void> = register.looks.listen(keepingNewest: 1)
        if condition() { return true }
        for await _ in reads where condition() { return true }
        return false
    }

    /// A claim behind others is called when its turn comes.
    private var needsChanges: Bool {
        register.dependsOnOthers && (!register.hasOnlyOneWaiter || desk.book.queuePosition(of: desk.client) == 0)
    }

    /// Separate from the rounds, which also wait for the lock nodes.
    private func followChanges() async {
        guard await wait(until: { needsChanges }) else { return }
        await ChangeWatcher().run(on: desk.database.changes(of: desk.topic), runtime) {
            if needsChanges { try await desk.refresh() }
            return Self.roundTime * 10
        } onFailure: { error, _ in
            outage.failed(error)
        }
    }

    /// Reads what others have decided.
    func look() async {
        do { try await desk.refresh() } catch { outage.failed(error) }
    }

    /// Deletes old records on schedule, or if many have piled up: processes that end within a second, as commands do, never make a round.
    ///
    /// To be called when the locks of a claim are released, so that no waiter waits for it.
    func purgeIfDue() async {
        await cleanup.runIfDue(orIf: desk.hasReadManyOldRecords) {
            try await desk.forgetOldRecords(historyLife: configuration.historyLife)
        }
    }

    private func makeRound() async throws {
        let book = try await desk.refresh(isWhole: register.dependsOnOthers)
        outage.succeeded()
        // Any decision marks all units unclean then.
        if desk.needsDistrust { try await desk.decide { _ in } }
        await purgeIfDue()
        try await withdrawAbandonedClaims(book)
        guard register.dependsOnOthers, !book.isPartial else { return }
        for claim in book.claims.all.filter({ $0.revocation != nil }).sorted(by: { $0.name < $1.name }) {
            if let end = claim.revocation?.until, book.now - end > claim.lockTTL { try await takeAway(claim) }
        }
        let lost = try await lostClaims(of: book, among: book.holdersToInspect(by: desk.client))
        let clients: [String] = (register.hasWaiters ? [desk.client] : []) + register.cleanedKinds.map(PoolBook.cleaner)
        let isSignDue = clients.contains {
            book.clients[$0].map { book.now + pollDelay - $0 >= PoolBook.signInterval } ?? true
        }
        // Some units have rested long enough, and some claims have waited long enough, since the last decision.
        guard !lost.isEmpty || isSignDue || book.hasUnitsToAssign else { return }
        try await desk.decide { book in
            for client in clients { book.noteSign(of: client) }
            book.extendHeartbeat(of: desk.client)
            book.endLost(lost)
            book.forgetSilentClients()
            book.assignUnits()
        }
    }

    /// Takes claims out of the line for which no task of this process waits any more: they could not be withdrawn while the database was
    /// away, and others would wait for them.
    private func withdrawAbandonedClaims(_ book: PoolBook) async throws {
        @Sendable func isAbandoned(_ claim: ClaimRecord) -> Bool {
            claim.client == desk.client && claim.token == nil && !claim.isCleaning && !register.isOpen(claim.name)
        }
        let claims = book.claims.all.filter(isAbandoned).sorted { $0.name < $1.name }
        guard !claims.isEmpty else { return }
        try await desk.decide { book in
            // A task may have asked for it again.
            for claim in claims where book.claims[claim.name].map(isAbandoned) ?? false { book.withdraw(claim) }
        }
    }

    // MARK: Holders that are gone

    /// Has the pool take back the units of holders that are gone.
    ///
    /// - Returns: whether there were any.
    func endLostClaims() async throws -> Bool {
        let lost = try await lostClaims(of: desk.book)
        guard !lost.isEmpty else { return false }
        try await desk.decide { $0.endLost(lost) }
        return true
    }

    /// The claims whose locks have ended: nothing else tells that a holder has died.
    ///
    /// If a lock only seems to have ended, the next claim finds it locked, and waits.
    func lostClaims(of book: PoolBook, among chosen: [ClaimRecord]? = nil) async throws -> [ClaimRecord] {
        var lost: [ClaimRecord] = []
        for claim in chosen ?? book.holderNames.compactMap({ book.claims[$0] }) {
            // Most give their units back before anything is asked.
            guard let since = claim.heldSince, book.now - since > Self.roundTime else { continue }
            guard let unit = claim.units.first else { continue }
            let status = try await redlock.inspect(desk.lockName(of: unit))
            // What the nodes do not tell of one lock, they do not tell of the others either.
            guard status.isQuorumReachable else { break }
            if !status.isHeld { lost.append(claim) }
        }
        return lost
    }

    /// Ends the lease of a holder that was to give its units back, and did not.
    private func takeAway(_ claim: ClaimRecord) async throws {
        var locks: [LockStatus] = []
        for unit in claim.units { locks.append(try await redlock.inspect(desk.lockName(of: unit))) }
        // As long as the claim is there, no other has these locks.
        guard locks.contains(where: \.isHeld), try await desk.refresh().claims[claim.name]?.token == claim.token else {
            return
        }
        logger.warning(
            "a holder did not return its units in time: forcing their release",
            metadata: ["claim": "\(claim.name)", "holder": "\(claim.label)"]
        )
        for lock in locks where lock.isHeld { _ = try await redlock.releaseByForce(lock, immediately: true) }
    }
}

extension PoolBook {
    /// Whether a decision would give a claim its units, or take some from a claim that does not begin.
    fileprivate var hasUnitsToAssign: Bool {
        var book = self
        book.assignUnits()
        return !book.claims.changedNames.isEmpty
    }
}
