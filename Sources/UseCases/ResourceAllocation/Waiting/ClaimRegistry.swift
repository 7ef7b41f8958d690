// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

/// The active claims of this process, which are notified whenever the pool's state is read.
final class ClaimRegistry: Sendable {
    private struct Waiter {
        let client: String
        let continuation: CheckedContinuation<[String], any Error>
    }

    /// A weak reference, so that a claim that its owner has dropped is no longer renewed.
    private struct Holder {
        weak var claim: UnitClaim?
    }

    private struct State {
        /// The names of the claims that tasks of this process currently have open.
        var openNames: Set<String> = []
        /// The claims that wait for units, by name.
        var waiters: [String: Waiter] = [:]
        /// The claims that hold units, by name.
        var holders: [String: Holder] = [:]
        /// The number of cleaners and other tasks that wait for changes to units.
        var observerCount = 0
        var cleanedKinds: [String: Int] = [:]
        var isMonitored = false

        var isEmpty: Bool { waiters.isEmpty && holders.isEmpty && observerCount == 0 }
    }

    private let state = Mutex(State())
    /// Emits an event whenever the pool's state has been read.
    let refreshEvents = EventHub<Void>()

    // MARK: Monitoring

    /// Marks the pool as monitored, and returns true if it was not, in which case the caller must start the monitor.
    func beginMonitoring() -> Bool {
        state.withLock { state in
            defer { state.isMonitored = true }
            return !state.isMonitored
        }
    }

    /// Ends monitoring if there are no waiters, holders or observers, and returns whether it did.
    func endMonitoringIfEmpty() -> Bool {
        state.withLock { state in
            state.isMonitored = !state.isEmpty
            return state.isEmpty
        }
    }

    /// Whether this process has waiters or observers, which depend on the actions of other processes.
    var dependsOnOthers: Bool { state.withLock { !$0.waiters.isEmpty || $0.observerCount > 0 } }
    var hasWaiters: Bool { state.withLock { !$0.waiters.isEmpty } }

    var hasOnlyOneWaiter: Bool {
        state.withLock { $0.waiters.count == 1 && $0.holders.isEmpty && $0.observerCount == 0 }
    }

    var cleanedKinds: [String] { state.withLock { $0.cleanedKinds }.filter { $0.value > 0 }.keys.sorted() }

    func countCleaner(of kind: String, by change: Int) {
        state.withLock { $0.cleanedKinds[kind, default: 0] += change }
    }

    func addObserver() { state.withLock { $0.observerCount += 1 } }
    func removeObserver() { state.withLock { $0.observerCount -= 1 } }

    // MARK: Open claims

    /// Registers the name of a claim that a task is making.
    ///
    /// - Throws: ``PoolError`` with `claimedAlready` if another task is using the name.
    func open(_ name: String) throws(PoolError) {
        guard state.withLock({ $0.openNames.insert(name).inserted }) else {
            throw PoolError(.claimedAlready, "another task of this process makes the claim \(name): use another name")
        }
    }

    func close(_ name: String) { _ = state.withLock { $0.openNames.remove(name) } }

    /// Returns whether a task of this process has a claim with this name open.
    func isOpen(_ name: String) -> Bool { state.withLock { $0.openNames.contains(name) } }

    // MARK: Waiters

    /// Waits until the claim has units.
    ///
    /// - Parameter start: Called once the waiter is registered, to start monitoring the pool.
    /// - Returns: The units; empty if the claim has left the queue, or another process has taken it over.
    /// - Throws: The error passed to ``end(_:throwing:)``; `CancellationError`.
    func units(of claim: ClaimRecord, _ start: () -> Void) async throws -> [String] {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { answer in
                state.withLock { $0.waiters[claim.name] = Waiter(client: claim.client, continuation: answer) }
                // The cancellation handler may have run before the waiter was registered.
                if Task.isCancelled { end(claim.name, throwing: CancellationError()) }
                start()
            }
        } onCancel: {
            end(claim.name, throwing: CancellationError())
        }
    }

    /// Ends a claim's wait with an error.
    func end(_ claim: String, throwing error: @autoclosure () -> any Error) {
        state.withLock { $0.waiters.removeValue(forKey: claim) }?.continuation.resume(throwing: error())
    }

    // MARK: Holders

    func add(_ holder: UnitClaim) { state.withLock { $0.holders[holder.name] = Holder(claim: holder) } }
    func remove(_ holder: UnitClaim) { _ = state.withLock { $0.holders.removeValue(forKey: holder.name) } }

    // MARK: Notifications

    /// Resumes the waiters whose wait is over, delivers revocations to holders, and notifies observers.
    func notify(of poolState: PoolState) {
        let (served, holders) = state.withLock { state in
            let served = state.waiters.sorted { $0.key < $1.key }.compactMap { name, waiter -> ServedClaim? in
                let claim = poolState.claims[name]
                // A restarted process may have taken over the claim.
                let isOwn = claim?.client == waiter.client
                guard !isOwn || claim?.state != .waiting else { return nil }
                state.waiters[name] = nil
                return ServedClaim(waiter: waiter, units: isOwn ? claim?.units ?? [] : [])
            }
            state.holders = state.holders.filter { $0.value.claim != nil }
            return (served, state.holders.values.compactMap(\.claim).sorted { $0.name < $1.name })
        }
        for claim in served { claim.waiter.continuation.resume(returning: claim.units) }
        for holder in holders {
            if let revocation = poolState.claims[holder.name]?.revocation {
                holder.applyRevocation(revocation, at: poolState.now)
            }
        }
        refreshEvents.emit(())
    }

    private struct ServedClaim {
        let waiter: Waiter
        let units: [String]
    }
}
