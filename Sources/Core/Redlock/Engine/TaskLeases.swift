// SPDX-License-Identifier: Apache-2.0

/// A lease, with or without a fencing token.
protocol LeaseOfAnyKind: AnyObject, Sendable {
    init(_ held: HeldLease, of client: LockClientCore)

    var held: HeldLease { get }
}

/// The leases that a task runs under, the innermost last.
///
/// Child tasks run under them as well. So does a `Task { }` that is begun in a body, as long as the body runs: it takes
/// the task-local values with it. A detached task does not.
enum TaskLeases {
    @TaskLocal static var all: [(lease: any LeaseOfAnyKind, body: Int)] = []

    /// Those of a client that still are held, the innermost first.
    static func held(of engine: LockEngine) -> [any LeaseOfAnyKind] {
        all.reversed().filter { lease, body in
            lease.held.context.reporter === engine.context.reporter && lease.held.remaining > .zero
                && lease.held.canceller?.isRunning(body) == true
        }.map(\.lease)
    }
}

extension LockClient {
    /// Adds a body to a lease of this client that the task runs under and that covers the lock; nil if there is none.
    func joinLeaseOfTask<Kind>(for lock: LockKind, _ kind: Lease<Kind>.Type) -> (Lease<Kind>, body: Int)? {
        for lease in TaskLeases.held(of: engine) {
            if let lease = lease as? Lease<Kind>, lease.held.lock.covers(lock), let body = lease.held.canceller?.join()
            {
                return (lease, body)
            }
        }
        return nil
    }
}

extension LockClientCore {
    /// Throws if the task would wait for itself.
    func refuseIfHeldByTask(_ lock: LockKind) throws(RedlockError) {
        guard !TaskLeases.all.isEmpty else { return }
        for lease in TaskLeases.held(of: engine) {
            guard let name = lock.commonName(with: lease.held.lock) else { continue }
            let message = Self.reason(lease.held.lock, name.text, lock)
            throw RedlockError(.heldByTask, resource: name.text, message)
        }
    }

    private static func reason(_ held: LockKind, _ name: String, _ wanted: LockKind) -> String {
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
