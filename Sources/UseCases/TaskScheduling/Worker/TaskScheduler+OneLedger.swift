// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// A scheduler name has one ledger, which only moves forward.
///
/// The ledger's counter rises with each heartbeat. The lock servers and each worker remember its identity and the highest count.
extension TaskScheduler {
    enum LedgerStanding {
        case current, other, restored
        /// The lock servers have not answered yet.
        case unknown
    }

    var otherLedger: WorkerProblem {
        WorkerProblem(
            kind: .ledger,
            subject: name,
            reason:
                "the scheduler \"\(name)\" has another ledger on these lock servers; give all workers the same ledger, "
                + "or different scheduler names. If this ledger is to replace the other, repeat its pauses, and run "
                + "`redlock schedule after-restore --name \(name)` on it"
        )
    }

    @discardableResult
    func checkLedger(_ workers: LedgerWorkers) async throws -> LedgerStanding {
        guard ledger.isPersistent, let identifier = workers.state.identifier else { return .current }
        let own: StoreMark = StoreMark(
            generation: workers.state.generation,
            identifier: identifier,
            counter: workers.counter
        )
        let remembered: StoreMark? = lastReport.withLock { $0?.mark }
        var mark: StoreMark = remembered.map { own.replaces($0) ? own : $0 } ?? own
        do {
            mark = try await redlock.publish(mark, as: "schedule/\(name)")
        } catch let error as RedlockError where error.code.isOutage {
            // The memory of a worker is enough until they answer again.
            guard remembered != nil else {
                stand(aside: "the lock nodes cannot be used: \(error)", for: .locks)
                return .unknown
            }
        }
        lastReport.withLock { $0?.mark = mark }
        guard mark.isSameStore(as: own) else { return .other }
        view.update { $0.counter = mark.counter }
        guard mark.counter > own.counter, let report = lastReport.withLock({ $0?.report }) else { return .current }
        // Another worker's heartbeat may have come between; a counter that is really behind does not rise.
        return try await send(report).counter < mark.counter ? .restored : .current
    }

    /// Skips what may have run, and takes the scheduler from any other copy of the ledger.
    func recoverFromRestore(_ workers: LedgerWorkers) async throws {
        let reason: String =
            "the ledger is an older copy, so all that may have run since is skipped; repeat the pauses and triggers of that time"
        stand(aside: reason, for: .ledger)
        let incident: ScheduleIncident = ScheduleIncident(
            kind: .ledger,
            subject: name,
            time: workers.now,
            reason: reason,
            end: workers.now + .seconds(3_600),
            reporter: reporter
        )
        _ = try await ledger.afterRestore(name, replacing: workers.state.generation, opening: incident)
        heartbeatRequests.tell(())
    }
}
