// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
public import ServiceLifecycle

/// A service that cleans the unclean units of one kind.
///
/// Any number of processes may run it; each cleaning holds the unit's lock and has its own fencing token.
public struct UnitCleaner: Service {
    /// A closure that restores the claim's unit to a clean state, or throws if it cannot.
    public typealias Clean = @Sendable (UnitClaim) async throws -> Void

    let pool: ResourcePool
    let kind: String
    let time: CleaningTime
    let concurrency: Int
    let maximumFailures: Int
    let clean: Clean
    /// The time after which a cleaning is cancelled and counts as failed.
    ///
    /// Defaults to 1 hour; use a positive value above the slowest cleaning, because repeated failures bench the unit.
    public var timeLimit: Duration = .seconds(3_600)
    /// The time without progress by any task of the process after which lease renewal stops.
    ///
    /// Defaults to `nil`, which means ``timeLimit``.
    public var stallTimeout: Duration?

    /// Cleans until the graceful shutdown of the application, which gives running cleanings the `shutdownGrace`.
    ///
    /// The unit of a cleaning that is cancelled stays unclean.
    ///
    /// - Throws: ``PoolError`` with `invalidArgument` if a time limit is not positive.
    public func run() async throws {
        guard timeLimit > .zero, stallTimeout ?? timeLimit > .zero else {
            throw PoolError(.invalidArgument, "the timeLimit and stallTimeout of a cleaner must be positive")
        }
        let isDraining: AtomicFlag = AtomicFlag()
        do {
            try await pool.redlock.runService {
                await cleanAll(until: isDraining)
            } onShutdown: {
                isDraining.set()
                pool.registry.refreshEvents.emit(())
            }
        } catch RedlockError.clientShutDown {}
    }

    /// Cleans like ``run()``, but without handling the graceful shutdown of a service group.
    package func cleanAll(until isDraining: AtomicFlag = AtomicFlag()) async {
        let outage: OutageLog = OutageLog(of: "the cleaner for \(kind)", pool.logger)
        pool.registry.addObserver()
        defer { pool.registry.removeObserver() }
        pool.registry.countCleaner(of: kind, by: 1)
        defer { pool.registry.countCleaner(of: kind, by: -1) }
        pool.monitor.start()
        await withDiscardingTaskGroup { group in
            for _ in 0..<concurrency {
                group.addTask(executorPreference: pool.runtime.executor) {
                    await cleanOneByOne(until: isDraining, outage)
                }
            }
        }
    }

    private func cleanOneByOne(until isDraining: AtomicFlag, _ outage: OutageLog) async {
        let refreshes = pool.registry.refreshEvents.listen(keepingNewest: 1)
        await pool.monitor.refresh()
        if isDraining.isSet { return }
        for await _ in refreshes {
            do {
                while !isDraining.isSet, try await cleanOne() { outage.succeeded() }
                if isDraining.isSet { return }
            } catch is CancellationError {
                return
            } catch let error as RedlockError where error.code == .clientShutDown {
                return
            } catch {
                outage.failed(error)
                if isDraining.isSet { return }
                try? await pool.runtime.sleep(for: .seconds(1))
            }
        }
    }

    /// Cleans the next unit, and returns false if there was none.
    private func cleanOne() async throws -> Bool {
        let request = UnitRequest(kind)
        let time = time
        guard !Task.isCancelled, pool.store.poolState.nextToClean(of: request, time) != nil else { return false }
        let record = ClaimRecord(
            name: "cleaning " + String(pool.runtime.randomBits(), radix: 36),
            request: request,
            client: pool.store.client,
            label: "the cleaner \(pool.redlock.label)",
            isCleaning: true,
            lockTTL: pool.configuration.lockTTL
        )
        guard let unit = try await pool.store.transact(.whole, { $0.assignCleaning(record, time) }) else {
            return false
        }
        let lock = pool.store.lockName(of: unit)
        var options: LockOptions = pool.lockOptions(record)
        options.stallMonitor = StallMonitor(
            timeout: stallTimeout ?? timeLimit,
            pool.runtime,
            pool.logger
        )
        do {
            try await pool.redlock.withLock(lock, options: options) { lease in
                guard let claim = try await pool.begin(record, [unit], under: lease) else { return }
                defer { pool.registry.remove(claim) }
                try await finish(claim, of: unit, await outcome(of: claim))
            }
        } catch let error as RedlockError where error.code == .timedOut {
            try await pool.startCooldown([unit], of: record)
        }
        return true
    }

    private enum Outcome { case clean, stopped, failed(String) }

    private func outcome(of claim: UnitClaim) async -> Outcome {
        do {
            // The group awaits a cancelled cleaning, so the unit stays locked until that has stopped.
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    try await clean(claim)
                    try await claim.drain()
                }
                group.addTask {
                    try await pool.runtime.sleep(until: claim.began + timeLimit)
                    throw PoolError(.timedOut, "the cleaning exceeded its time limit of \(timeLimit.briefText)")
                }
                defer { group.cancelAll() }
                try await group.next()
            }
            return .clean
        } catch {
            // Cancellation means that the cleaner was stopped or lost its lease, which is not a failure of the unit.
            return Task.isCancelled || pool.redlock.isStopping ? .stopped : .failed("\(error)".printable(limit: 500))
        }
    }

    private func finish(_ claim: UnitClaim, of unit: String, _ outcome: Outcome) async throws {
        let record = claim.record
        let token = claim.fencingToken.rawValue
        let mostFailures = maximumFailures
        try await pool.end(claim) { poolState in
            switch outcome {
            case .clean: poolState.end(record, [unit], under: token, trouble: [:])
            case .stopped: poolState.end(record, [unit], under: token, trouble: [unit: "its cleaner was stopped"])
            case .failed(let reason):
                poolState.endFailedCleaning(record, of: unit, under: token, because: reason, benchAfter: mostFailures)
            }
        }
        switch outcome {
        case .clean: PoolMetrics.recordCleaning(isSuccess: true, in: pool.name)
        case .stopped: break
        case .failed(let reason):
            PoolMetrics.recordCleaning(isSuccess: false, in: pool.name)
            pool.logger.warning(
                "a unit could not be cleaned",
                metadata: ["unit": "\(unit)", "reason": "\(reason)"]
            )
        }
    }
}

extension ResourcePool {
    /// Creates a service that cleans the unclean units of one kind.
    ///
    /// - Parameters:
    ///   - kind: The kind of unit to clean.
    ///   - time: Whether to clean immediately, or only for a waiting claim.
    ///   - count: The maximum number of concurrent cleanings; values below 1 count as 1.
    ///   - mostFailures: The number of consecutive failures, at least 1, that takes a unit out of service until it is
    ///     restored. Retries back off exponentially from half the lock TTL.
    ///   - clean: Cleans one unit; with `isolation` protection, it must first cut off all users. Its errors are logged
    ///     and stored in the unit's history, so keep secrets out of them.
    public func cleaner(
        for kind: String,
        _ time: CleaningTime = .immediately,
        atOnce count: Int = 1,
        benchAfter mostFailures: Int = 3,
        _ clean: @escaping UnitCleaner.Clean
    ) -> UnitCleaner {
        UnitCleaner(
            pool: self,
            kind: kind,
            time: time,
            concurrency: max(count, 1),
            maximumFailures: max(mostFailures, 1),
            clean: clean
        )
    }
}
