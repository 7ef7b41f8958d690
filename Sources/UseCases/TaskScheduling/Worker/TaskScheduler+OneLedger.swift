// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// The detection of a scheduler's ledger being replaced, or restored from a backup.
///
/// The ledger's counter increases with each heartbeat. The lock servers and each worker remember the ledger's identity
/// and highest count. Runs start only until a deadline that the lock servers know, so a later ledger can skip
/// everything that an earlier one may have started.
extension TaskScheduler {
    enum LedgerIdentityStatus {
        case current, other, restored
        /// The lock servers have not responded yet, or the ledger is still indistinguishable from an empty one.
        case unknown
    }

    var otherLedgerProblem: WorkerProblem {
        WorkerProblem(
            kind: .ledger,
            subject: name,
            reason:
                "the scheduler \"\(name)\" has another ledger on these lock servers, or was moved to one; give all workers that ledger, "
                + "or different scheduler names. Only if this ledger is to replace the other, repeat its pauses, and run "
                + "`redlock schedule after-restore --name \(name)` on it"
        )
    }

    @discardableResult
    func checkLedger(_ workers: LedgerWorkers) async throws -> LedgerIdentityStatus {
        guard ledger.isPersistent, let identifier = workers.state.identifier else { return .current }
        var own: StoreMark = StoreMark(
            generation: workers.state.generation,
            identifier: identifier,
            counter: workers.counter,
            usableUntil: workers.now + configuration.workerTimeout
        )
        let remembered: StoreMark? = lastHeartbeat.withLock { $0?.mark }
        var mark: StoreMark = remembered?.merged(with: own) ?? own
        do {
            mark = try await redlock.publish(mark, as: "schedule/\(name)")
        } catch let error as RedlockError where error.code.isOutage || error.code == .clientShutDown {
            // During an outage of the lock servers, their last response stays valid until its deadline.
            guard let remembered, workers.now < remembered.usableUntil else {
                updateReadiness(aside: "the lock nodes cannot be used: \(error)", for: .locks)
                return .unknown
            }
            own.usableUntil = remembered.usableUntil
            mark = remembered.merged(with: own)
        }
        lastHeartbeat.withLock { $0?.mark = mark }
        guard mark.isSameStore(as: own) else { return .other }
        guard mark.counter > 0 else {
            heartbeatRequests.emit(())
            return .unknown
        }
        view.update {
            $0.counter = mark.counter
            $0.startDeadline = mark.usableUntil
            $0.previousLedgersDeadline = mark.predecessorsUsableUntil
        }
        guard mark.counter > own.counter, let report = lastHeartbeat.withLock({ $0?.report }) else { return .current }
        // Another worker's heartbeat may explain the gap, so this checks again; a restored counter stays behind.
        return try await send(report).counter < mark.counter ? .restored : .current
    }

    /// Skips the occurrences that may have run since the backup, and makes this copy the scheduler's only ledger.
    func recoverFromRestore(_ workers: LedgerWorkers) async throws {
        let reason: String =
            "the ledger is an older copy, so all that may have run since is skipped; repeat the pauses and triggers of that time"
        updateReadiness(aside: reason, for: .ledger)
        let incident: ScheduleIncident = ScheduleIncident(
            kind: .ledger,
            subject: name,
            time: workers.now,
            reason: reason,
            end: workers.now + .seconds(3_600),
            reporter: reporter
        )
        _ = try await ledger.afterRestore(name, replacing: workers.state.generation, opening: incident)
        heartbeatRequests.emit(())
    }
}
