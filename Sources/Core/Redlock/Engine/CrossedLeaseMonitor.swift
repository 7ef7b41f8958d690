// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

/// Ends the deadlocks among a client's tasks that involve a lease from `acquire`.
///
/// The task that acquired such a lease may have passed it to another, so a cycle through it can still end by itself. It
/// counts as a deadlock once each of its waits has lasted a TTL. `WaitGraph` alone refuses the cycles that are certain.
final class CrossedLeaseMonitor: Sendable {
    private static let intervalNanoseconds: Int64 = 1_000_000_000

    private struct Member {
        weak var engine: LockEngine?
    }

    private struct State {
        var members: [Member] = []
        var nextCheck: Instant = Instant(nanoseconds: .min)
    }

    private let state: Mutex<State> = Mutex(State())

    /// Adds the engine of a partition; all of them share one event loop.
    func add(_ engine: LockEngine) { state.withLock { $0.members.append(Member(engine: engine)) } }

    /// Fails the latest wait of each cycle, unless the last check is recent; must be called on the event loop.
    func check(at now: Instant) {
        let engines: [LockEngine] = state.withLock { state in
            guard state.nextCheck <= now else { return [] }
            state.nextCheck = now.advanced(byNanoseconds: Self.intervalNanoseconds)
            return state.members.compactMap(\.engine)
        }
        let waits: [(operation: AcquireOperation, table: LockTable)] = engines.flatMap { engine in
            engine.locks.contended.values.flatMap(\.queue.all)
                .filter { $0.startTime.nanoseconds(until: now) >= $0.terms.timing.ttlNanoseconds }
                .map { ($0, engine.locks) }
        }
        guard waits.count > 1 else { return }
        let leases: [TaskID?: [HeldLease]] = Dictionary(
            grouping: engines.flatMap(\.keeper.all).filter { $0.isRenewed && !$0.hasBody && $0.acquirer != nil },
            by: \.acquirer
        )
        var graph: WaitGraph = WaitGraph()
        for (operation, table) in waits.sorted(by: { $0.operation.arrivalOrder < $1.operation.arrivalOrder }) {
            // A task that waits for a lease of its own has passed it on, as a dispatcher does to a worker.
            let acquired: [LockKind] = ([operation.task] + (operation.nesting?.blockedTasks ?? []))
                .flatMap { leases[$0] ?? [] }.map(\.lock).filter { operation.lock.commonName(with: $0) == nil }
            let held: [LockKind] = acquired + (operation.nesting?.blockedLocks ?? [])
            guard !held.isEmpty, let cycle = graph.insert(WaitGraph.Wait(for: operation.lock, under: held)) else {
                continue
            }
            table.fail(operation, RedlockError.deadlock(cycle))
        }
    }
}

extension AcquireOperation {
    fileprivate var arrivalOrder: (Instant, Int) { (startTime, sequenceNumber) }
}
