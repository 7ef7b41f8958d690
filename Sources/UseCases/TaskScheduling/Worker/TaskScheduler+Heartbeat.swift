// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
import Synchronization

/// The heartbeat loop, which reports to the ledger that this worker is alive and reacts to changes.
extension TaskScheduler {
    func runHeartbeatLoop() async throws {
        var deployer: Deployer = Deployer(self)
        try await ChangeWatcher().run(on: heartbeatRequests.listen(keepingNewest: 1), runtime) {
            let start: ContinuousClock.Instant = runtime.now()
            try await performHeartbeat(&deployer)
            let interval: Duration =
                view.obstacles.contains(.locks)
                ? min(configuration.reportInterval, .seconds(1)) : configuration.reportInterval
            // The elapsed time is subtracted, because a slow ledger could otherwise make this worker appear dead.
            return max(interval - (runtime.now() - start), interval / 5) * (0.9 + 0.2 * runtime.randomFraction())
        } onFailure: { error, _ in
            guard isTransient(error) else { throw error }
            updateReadiness(aside: "the ledger cannot be used: \(error)", for: .ledger)
        }
        throw CancellationError()
    }

    /// Reports that this worker is drained, so that other workers need not wait for its heartbeat to expire.
    ///
    /// The heartbeat that `drain()` starts can be lost when the process exits.
    func sendFinalHeartbeat() async {
        guard let last = lastHeartbeat.withLock(\.self) else { return }
        await Task(executorPreference: runtime.executor) { [self] in
            _ = try? await runtime.withTimeLimit(.seconds(1), throwing: CancellationError()) {
                let workers: LedgerWorkers = try await self.send(last.report)
                try await self.leaveHomes(in: workers.state)
                try await self.checkLedger(workers)
            }
        }.value
    }

    /// Gives up this worker's crontabs, which also wakes the other workers to take them.
    private func leaveHomes(in state: SchedulerState) async throws {
        guard state.homes?.values.contains(worker) == true else { return }
        try await storage.decide(in: name, about: []) { [worker] deployment in
            deployment.state.homes = deployment.state.homes?.filter { $1 != worker }
            deployment.state.version += 1
        }
    }

    private func performHeartbeat(_ deployer: inout Deployer) async throws {
        var workers: LedgerWorkers = try await deployer.sendHeartbeat()
        if workers.state.identifier == nil {
            let identifier: String = String(runtime.randomBits(), radix: 36)
            workers.state = try await storage.decide(in: name, about: []) { deployment in
                deployment.state.identifier = deployment.state.identifier ?? identifier
                return deployment.state
            }
        }
        let offsets: [Duration] = workers.reports.filter { isAlive($0, at: workers.now) }.map {
            .milliseconds($0.clockOffset)
        }
        let offset: Duration = clockOffset(to: view.time(at: runtime.now()) ?? workers.now)
        metrics.recordClockOffset(by: offset)
        let verdict: ClockSkewStatus = ClockSkewStatus(
            own: offset,
            all: offsets,
            tolerance: configuration.clockTolerance
        )
        // A definition that is registered while the clock is ahead would have no occurrences until that time.
        guard verdict == .withinTolerance else { return applyClockStatus(verdict) }
        guard !isDraining else {
            // Until its heartbeat says that this worker is draining, the others would still count on it.
            if lastHeartbeat.withLock({ $0?.report.isDraining }) == true { try await leaveHomes(in: workers.state) }
            return try await reviewTasks()
        }

        let ledgerStatus: LedgerIdentityStatus = try await checkLedger(workers)
        if ledgerStatus == .restored { return try await recoverFromRestore(workers) }
        let problem: WorkerProblem? = ledgerStatus == .other ? otherLedgerProblem : nil
        try await deployer.reconcile(after: workers, problem: problem)
        if let problem { return updateReadiness(aside: problem.reason, for: .ledger) }
        guard ledgerStatus == .current else { return }
        if view.obstacles.contains(.locks) { try await checkLockAvailability() }
        applyClockStatus(.withinTolerance)
        dispatchRequests.emit(())
        try await reviewTasks()
    }

    func send(_ report: WorkerHeartbeat) async throws -> LedgerWorkers {
        let asked: ContinuousClock.Instant = runtime.now()
        var report: WorkerHeartbeat = report
        report.clockOffset = view.time(at: asked).map(clockOffset)?.milliseconds ?? 0
        report.isDraining = isDraining ? true : nil
        let mark: StoreMark? = lastHeartbeat.withLock { last in
            last = (report, last?.mark)
            return last?.mark
        }
        let workers: LedgerWorkers = try await storage.storeHeartbeat(report, of: name, counter: mark?.counter)
        view.observe(workers.now, asked: asked, answered: runtime.now())
        return workers
    }

    func isAlive(_ report: WorkerHeartbeat, at now: UnixTime) -> Bool {
        guard let seen = report.seen, report.offerID != nil else { return false }
        // A heartbeat far in the future was recorded before the ledger's clock was set back.
        return now - seen < configuration.workerTimeout
            && seen - now <= configuration.clockTolerance
    }

    /// Probes the lock servers once for all tasks, because a probe for each task would keep slow nodes overloaded.
    private func checkLockAvailability() async throws {
        do {
            try await probeLockServers()
        } catch let error as RedlockError where error.code.isOutage {
            return
        } catch is RedlockError {
            // The nodes are responding, and an error with the probe lock need not affect the locks of tasks.
        }
        updateReadiness(aside: nil, for: .locks)
    }

    /// Acquires and releases a probe lock that belongs to no task.
    package func probeLockServers() async throws {
        // If the lock is held, another worker is probing at the same time.
        let options: LockOptions = LockOptions(ttl: configuration.lockTTL, label: worker).forModule
        try await redlock.tryAcquire("schedule/\(name)", options: options)?.release()
    }
}
