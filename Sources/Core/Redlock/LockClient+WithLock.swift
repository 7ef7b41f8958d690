// SPDX-License-Identifier: Apache-2.0

internal import LockCore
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
    func withLock<Kind, Result>(
        _ lock: LockKind,
        options: LockOptions,
        isolation: isolated (any Actor)? = #isolation,
        _ body: (Lease<Kind>) async throws -> Result
    ) async throws -> Result {
        if options.isReentrant, let (lease, number) = joinLeaseOfTask(for: lock, Lease<Kind>.self) {
            return try await runInChild(body, .joined(lease, body: number)).get()
        }
        let operation = try core.operation(lock, options, .automatic)
        operation.canceller = BodyCanceller()
        // Even without a tracer, a span takes a tenth of the time of a lock nearby.
        if InstrumentationSystem.tracer is NoOpTracer { return try await runInChild(body, .acquired(operation)).get() }
        return try await withSpan("redlock.withLock") { span in
            span.attributes["redlock.resource"] = lock.resource
            return try await runInChild(body, .acquired(operation)).get()
        }
    }

    /// Runs the body as a child task, so that it can be cancelled without cancelling the caller.
    ///
    /// The child acquires and releases as well: a hand-over then lets the body of the successor go on at once.
    private func runInChild<Kind, Result>(
        _ body: (Lease<Kind>) async throws -> Result,
        _ source: LeaseSource<Kind>,
        isolation: isolated (any Actor)? = #isolation
    ) async -> Swift.Result<Result, any Error> {
        await withoutActuallyEscaping(body) { body in
            // Mentioned so that this closure runs where the caller does.
            _ = isolation
            let scope = BodyScope(body: body, source: source, core: core)
            async let outcome = scope.run()
            let value = await outcome.value
            // If the child has handed the lock over, the next one is on its way by now.
            core.engine.context.inbox.wakeLoop()
            core.partitions?.wakeLoops()
            return value
        }
    }
}

/// How a body gets its lease.
private enum LeaseSource<Kind: LeaseFencing> {
    case acquired(AcquireOperation)
    case joined(Lease<Kind>, body: Int)
}

/// Carries the body into its child task and the outcome out of it.
///
/// `@unchecked Sendable`: the parent waits for the child all the time, so that at no moment two tasks use the body, what
/// it captured, or the outcome.
private struct BodyScope<Kind: LeaseFencing, Result>: @unchecked Sendable {
    struct Outcome: @unchecked Sendable {
        let value: Swift.Result<Result, any Error>
    }

    let body: (Lease<Kind>) async throws -> Result
    let source: LeaseSource<Kind>
    let core: LockClientCore

    func run() async -> Outcome {
        do {
            let (lease, number): (Lease<Kind>, Int)
            switch source {
            case .acquired(let operation):
                (lease, number) = (try await core.acquire(operation), BodyCanceller.firstBody)
            case .joined(let outer, let body): (lease, number) = (outer, body)
            }
            defer { withExtendedLifetime(lease) {} }
            lease.held.canceller?.begin(number)
            let outcome = await outcome(under: lease, number: number)
            // Expiry counts only until the release, and the release itself can detect a loss.
            let wasLost: Bool = lease.held.isLost
            if lease.held.canceller?.end(number) == true { await lease.held.release(endsBody: true) }
            if wasLost || lease.releaseOutcome == .lost { throw lease.held.lossError() }
            return outcome
        } catch {
            return Outcome(value: .failure(error))
        }
    }

    private func outcome(under lease: Lease<Kind>, number: Int) async -> Outcome {
        do {
            let leases = TaskLeases.all + [(lease, number)]
            return Outcome(value: .success(try await TaskLeases.$all.withValue(leases) { try await body(lease) }))
        } catch {
            return Outcome(value: .failure(error))
        }
    }
}
