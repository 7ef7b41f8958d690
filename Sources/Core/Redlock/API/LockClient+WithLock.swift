// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import Synchronization
internal import Tracing

extension LockClient {
    /// Runs the body while holding the lock.
    ///
    /// The lease is renewed while the body runs. If no renewal gets through, the body is cancelled a margin before the
    /// validity ends, even if no connection answers any more; see ``LockOptions/cancellationMargin``. If the lock was taken
    /// away, the body is cancelled when the next renewal finds out; a loss that only the release detects throws too.
    /// The lock is released only after the body, and every reentrant body under the same lease, has returned,
    /// and this waits for the body without bound: a body that ignores cancellation goes on without a lock.
    ///
    /// - Parameters:
    ///   - resource: the name of the lock, 1 to 512 bytes without control characters.
    ///   - options: TTL, waiting and more.
    ///   - isolation: the actor that the caller runs on; the body runs where it was written.
    ///   - body: the work; it is given the lease.
    /// - Returns: what the body returned.
    /// - Throws: what the body threw; `RedlockError` with `lost` if the lease was lost, whatever the body returned or threw;
    ///   `heldByTask` if the task runs under the lock already and ``LockOptions/isReentrant`` is not set; and what `acquire`
    ///   throws.
    public func withLock<Result>(
        _ resource: String,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Fencing>) async throws -> Result
    ) async throws -> Result {
        try await withLock(LockKind.exclusive(named: resource), options: options, body)
    }

    /// The same for any kind of lock.
    ///
    /// Only this function is generic: the runtime would look up the metadata of each generic type below it in every call.
    @inline(__always)
    func withLock<Kind, Result>(
        _ lock: LockKind,
        options: LockOptions,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Kind>) async throws -> Result
    ) async throws -> Result {
        let source: LeaseSource
        if options.isReentrant, let (lease, number) = joinLeaseOfTask(for: lock, Lease<Kind>.self) {
            source = .joined(lease, body: number)
        } else {
            let operation: AcquireOperation = try core.operation(lock, options, .automatic)
            operation.canceller = BodyCanceller()
            source = .acquired(operation, as: Lease<Kind>.self)
        }
        var result: Result?
        try await core.trace(source) { result = try await body(unsafeDowncast($0, to: Lease<Kind>.self)) }
        guard let result else { preconditionFailure("a body that did not throw has returned a result") }
        return result
    }
}

private typealias Body = (any LeaseOfAnyKind) async throws -> Void

extension LockClientCore {
    fileprivate func trace(_ source: LeaseSource, isolation: isolated (any Actor)? = #isolation, _ body: Body)
        async throws
    {
        // Even without a tracer, a span takes a tenth of the time of a lock nearby. The first test avoids dynamic casts.
        guard case .acquired(let operation, _) = source,
            type(of: InstrumentationSystem.instrument) != NoOpInstrument.self,
            !(InstrumentationSystem.tracer is NoOpTracer)
        else { return try await runInChild(body, source) }
        try await withSpan("redlock.withLock") { span in
            span.attributes["redlock.resource"] = operation.lock.resource
            try await runInChild(body, source)
        }
    }

    /// Runs the body as a child task, so that it can be cancelled without cancelling the caller.
    @inline(__always)
    private func runInChild(_ body: Body, _ source: LeaseSource, isolation: isolated (any Actor)? = #isolation)
        async throws
    {
        try await withoutActuallyEscaping(body) { body in
            // Mentioned so that this closure runs where the caller does.
            _ = isolation
            let scope = BodyScope(body: body, source: source, core: self)
            async let child: Void = scope.run()
            try await child
        }
    }
}

/// How a body gets its lease.
private enum LeaseSource {
    case acquired(AcquireOperation, as: any LeaseOfAnyKind.Type)
    case joined(any LeaseOfAnyKind, body: Int)
}

/// Carries the body into its child task.
///
/// `@unchecked Sendable`: the parent waits for the child all the time, so that at no moment two tasks use the body or what
/// it captured.
private struct BodyScope: @unchecked Sendable {
    let body: Body
    let source: LeaseSource
    let core: LockClientCore

    func run() async throws {
        let (lease, number): (any LeaseOfAnyKind, Int)
        switch source {
        case .acquired(let operation, let kind):
            (lease, number) = (try await core.acquire(operation, as: kind), BodyCanceller.firstBody)
        case .joined(let outer, let body): (lease, number) = (outer, body)
        }
        defer { withExtendedLifetime(lease) {} }
        let held: HeldLease = lease.held
        held.canceller?.begin(number)
        var leases: [(lease: any LeaseOfAnyKind, body: Int)] = TaskLeases.all
        leases.append((lease, number))
        var failure: (any Error)?
        do {
            try await TaskLeases.$all.withValue(leases) { try await body(lease) }
        } catch {
            failure = error
        }
        // Expiry counts only until the release, and the release itself can detect a loss.
        let wasLost: Bool = held.isLost
        if held.canceller?.end(number) == true { await held.release(endsBody: true) }
        if wasLost || held.state.withLock({ $0.releaseOutcome }) == .lost { throw held.lossError() }
        if let failure { throw failure }
    }
}
