// SPDX-License-Identifier: Apache-2.0

import LockCore
import Synchronization

/// A lease, with or without a fencing token.
protocol LeaseProtocol: AnyObject, Sendable {
    init(_ held: HeldLease, on engine: LockEngine, of client: LockClientCore)

    var held: HeldLease { get }
    var engine: LockEngine { get }

    /// Tells the holder to stop when the grace of a shutdown has passed.
    func stopWorkAfterGrace()
}

/// The task-local stack of leases under which a task runs, with the innermost last.
///
/// Child tasks inherit the stack. A `Task { }` that starts in a body also inherits task-local values, so it runs under
/// the leases until that body ends. A detached task does not.
enum TaskLeases {
    struct Entry: Sendable {
        let lease: any LeaseProtocol
        /// Whether this call came from the enclosing body's own task, rather than from a task that the body spawned.
        var isInline: Bool
        /// The task that stands in for the body's own, if a module runs the user's code in another.
        var delegate: BodyCanceller?
    }

    @TaskLocal static var all: [Entry] = []

    /// Whether the current task runs the innermost body itself, rather than being spawned by it.
    static var isInInnermostBody: Bool {
        all.last.flatMap { $0.delegate ?? $0.lease.held.canceller }?.isBodyCurrentTask == true
    }

    /// Returns the enclosing leases of a client that are still held, with the innermost first.
    ///
    /// `awaitsTask` is true if the lease's body is certain to be waiting for the current task.
    static func held(of engine: LockEngine) -> [(entry: Entry, awaitsTask: Bool)] {
        var awaitsTask: Bool = isInInnermostBody
        return all.reversed().compactMap { entry in
            defer { awaitsTask = awaitsTask && entry.isInline }
            let held: HeldLease = entry.lease.held
            guard held.context.reporter === engine.context.reporter, held.remaining > .zero,
                held.canceller?.isBodyRunning == true
            else { return nil }
            return (entry, awaitsTask)
        }
    }
}

extension LockClientCore {
    /// Returns a lease of this client that covers the lock and that the current task itself holds.
    func reenteredLease<Kind>(for lock: LockKind, _ kind: Lease<Kind>.Type) -> Lease<Kind>? {
        TaskLeases.held(of: engine).first { $0.awaitsTask && $0.entry.lease.held.lock.covers(lock) }?.entry.lease
            as? Lease<Kind>
    }

    /// Acquires a lock in a task that runs under other leases, unless the wait would close a cycle.
    func acquireNested<Result: LeaseProtocol>(_ operation: AcquireOperation, _ nesting: AcquireOperation.Nesting)
        async throws
        -> Result
    {
        let wait: WaitGraph.Wait = WaitGraph.Wait(for: operation.lock, under: nesting.blockedLocks)
        if let cycle = waitGraph.withLock({ $0.insert(wait) }) { throw RedlockError.deadlock(cycle) }
        defer { waitGraph.withLock { $0.remove(wait) } }
        return try await nesting.isUnderSameLock ? acquireInSpawnedTask(operation) : grant(of: operation)
    }

    /// Returns how a waiting call relates to the leases around it; nil if there are none.
    ///
    /// - Throws: `heldByTask` if the task would wait for itself.
    func nesting(of lock: LockKind) throws(RedlockError) -> AcquireOperation.Nesting? {
        guard !TaskLeases.all.isEmpty else { return nil }
        let enclosing: [(entry: TaskLeases.Entry, awaitsTask: Bool)] = TaskLeases.held(of: engine)
        let blocked: [HeldLease] = enclosing.filter(\.awaitsTask).map(\.entry.lease.held)
        if let own = blocked.first(where: { lock.commonName(with: $0.lock) != nil }) {
            throw Self.deadlockError(on: own.lock, wanting: lock)
        }
        return AcquireOperation.Nesting(
            blockedLocks: blocked.map(\.lock),
            blockedTasks: blocked.map(\.acquirer),
            isUnderSameLock: enclosing.contains { lock.commonName(with: $0.entry.lease.held.lock) != nil }
        )
    }

    /// Acquires a lock in a task that was spawned by a body that holds a conflicting lock.
    ///
    /// There is no way to detect whether that body awaits this task, so the wait for it is limited to one TTL.
    func acquireInSpawnedTask<Result: LeaseProtocol>(_ operation: AcquireOperation) async throws -> Result {
        let isUnlimited: Bool = operation.wait == .forever
        let limited: AcquireOperation = AcquireOperation(
            operation.lock,
            terms: operation.terms,
            wait: isUnlimited ? .atMost(.nanoseconds(operation.terms.timing.ttlNanoseconds)) : operation.wait,
            looksUpHolder: operation.looksUpHolder,
            canceller: operation.canceller
        )
        do {
            return try await grant(of: limited)
        } catch let error as RedlockError where error.code == .timedOut {
            let conflicts: [ResourceName] = TaskLeases.held(of: engine).compactMap {
                operation.lock.commonName(with: $0.entry.lease.held.lock)
            }
            if let name = conflicts.first?.text {
                throw RedlockError(
                    .heldByTask,
                    resource: name,
                    "this task was started under the lock \"\(name)\", whose body still runs and may be waiting for it: "
                        + "use the body's lease, or Task.detached if the body does not wait for this task"
                )
            }
            guard isUnlimited else { throw error }
            return try await grant(of: operation)
        }
    }

    static func deadlockError(on held: LockKind, wanting lock: LockKind) -> RedlockError {
        let name: String = lock.commonName(with: held)?.text ?? lock.resource
        return RedlockError(.heldByTask, resource: name, deadlockMessage(held, name, lock))
    }

    private static func deadlockMessage(_ held: LockKind, _ name: String, _ wanted: LockKind) -> String {
        if case .slot = held {
            return "this task already holds a slot of \"\(name)\", and would deadlock if no other is free: "
                + "use that slot, or do not wait"
        }
        if held.isShared && !wanted.isShared {
            return "this task holds the shared lock \"\(name)\", and an upgrade would deadlock: acquire it "
                + "exclusively from the start, or release the shared lease first"
        }
        let start = "this task already runs under the lock \"\(name)\", and would deadlock: "
        return start + "use the lease that it has"
            + (held.covers(wanted) ? ", or withLock with the option isReentrant" : "")
    }
}
