// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import ServiceLifecycle
internal import Synchronization
internal import Tracing

extension LockClient {
    /// Runs the body while holding the lock.
    ///
    /// The lease is renewed while the body runs. If renewal fails, the body is cancelled
    /// ``LockOptions/cancellationMargin`` before expiry. If the lock is taken away, the next renewal cancels the body;
    /// a loss that only the release detects also throws. The lock is released after the body has
    /// returned. A body that ignores cancellation keeps running without the lock. At the graceful shutdown of the
    /// caller's service, the wait ends, or the body is cancelled within ``RedlockConfiguration/shutdownGrace``.
    ///
    /// - Parameters:
    ///   - resource: the name of the lock, 1 to 512 bytes without control characters.
    ///   - options: the TTL, wait policy and other options.
    ///   - isolation: the actor of the caller; keep the default.
    ///   - body: the work, which receives the lease.
    /// - Returns: the result of the body.
    /// - Throws: the error of the body or of `acquire`; ``RedlockError`` with `lost` if the lease was lost, with any
    ///   error of the body as `underlyingError`, `heldByTask` if the task already holds the lock and
    ///   ``LockOptions/isReentrant`` is not set, or `deadlock` if the lock's holder waits for a lock of this task.
    public func withLock<Result>(
        _ resource: String,
        options: LockOptions = LockOptions(),
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Fencing>) async throws -> Result
    ) async throws -> Result {
        try await withLock(LockKind.exclusive(named: resource), options: options, body)
    }

    /// Runs the body while holding a lock of any kind.
    ///
    /// The functions that it calls are not generic, because the runtime would look up their type metadata in every
    /// call.
    @inline(__always)
    func withLock<Kind, Result>(
        _ lock: LockKind,
        options: LockOptions,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) (Lease<Kind>) async throws -> Result
    ) async throws -> Result {
        if options.isReentrant, let lease = core.reenteredLease(for: lock, Lease<Kind>.self) {
            return try await lease.held.reportingLoss { try await body(lease) }
        }
        let operation: AcquireOperation = try core.operation(lock, options, .automatic, canceller: BodyCanceller())
        let source: LeaseSource = LeaseSource(operation: operation, type: Lease<Kind>.self)
        var result: Result?
        try await core.trace(source) { lease in
            // The capture isolates this closure, which a child task calls, to the caller's actor.
            stay(on: isolation)
            result = try await body(unsafeDowncast(lease, to: Lease<Kind>.self))
        }
        guard let result else { preconditionFailure("a body that did not throw has returned a result") }
        return result
    }
}

private typealias Body = (any LeaseProtocol) async throws -> Void

extension LockClientCore {
    @inline(__always)
    fileprivate nonisolated(nonsending) func trace(_ source: LeaseSource, _ body: Body) async throws {
        // Even without a tracer, a span adds a tenth to the time of a lock on a nearby server. Comparing the
        // instrument's type first avoids dynamic casts.
        guard type(of: InstrumentationSystem.instrument) != NoOpInstrument.self,
            !(InstrumentationSystem.tracer is NoOpTracer),
            // A module's lock starts no trace, which would contain all the work of a term or a shard.
            !source.operation.terms.isOfModule || ServiceContext.current != nil
        else { return try await run(body, under: source) }
        try await runInSpan(body, under: source)
    }

    private func runInSpan(
        _ body: Body,
        under source: LeaseSource,
        isolation: isolated (any Actor)? = #isolation
    ) async throws {
        let began: ContinuousClock.Instant = runtime.now()
        let span: any Span = startSpan("redlock.withLock")
        defer { span.end() }
        span.attributes["redlock.resource"] = source.operation.lock.resource
        var grantTime: ContinuousClock.Instant?
        defer {
            span.attributes["redlock.acquired"] = grantTime != nil
            span.attributes["redlock.wait_ms"] = ((grantTime ?? runtime.now()) - began) / .milliseconds(1)
        }
        do {
            try await run(
                { lease in
                    _ = isolation
                    grantTime = runtime.now()
                    span.attributes["redlock.fencing_token"] = lease.held.fencingToken?.rawValue
                    try await ServiceContext.withValue(span.context) { try await body(lease) }
                },
                under: source
            )
        } catch {
            let code: RedlockError.Code? = (error as? RedlockError)?.code
            // A module reports the errors of its own body, which also ends a term in the normal way.
            let isFailure: Bool =
                grantTime == nil ? code != .timedOut : code == .lost || !source.operation.terms.isOfModule
            if isFailure, !(error is CancellationError) {
                span.recordError(error)
                span.setStatus(SpanStatus(code: .error))
            }
            throw error
        }
    }

    /// Acquires the lease, runs the body, and releases the lease unless the body has retained it.
    @inline(__always)
    private nonisolated(nonsending) func run(_ body: Body, under source: LeaseSource) async throws {
        let lease: any LeaseProtocol = try await acquire(source.operation, as: source.type)
        defer { withExtendedLifetime(lease) {} }
        let scope: BodyScope = BodyScope(lease)
        await scope.runInChildTask(body)
        let held: HeldLease = lease.held
        if scope.wasLast { await lease.engine.release(held, endsBody: true) }
        // Expiry counts only until the release, and the release itself can detect a loss.
        if scope.wasLost || held.state.withLock({ $0.releaseOutcome }) == .lost {
            throw held.lossError().wrapping(scope.failure)
        }
        if let failure = scope.failure { throw failure }
    }
}

/// An acquisition, with the type of its lease as a value, so that the functions that use it need not be generic.
private struct LeaseSource {
    let operation: AcquireOperation
    let type: any LeaseProtocol.Type
}

/// Carries the body into its child task, and its outcome back.
///
/// It is `@unchecked Sendable` because the parent task waits while the child runs, so the two never use the body, its
/// captures or the outcome concurrently.
private final class BodyScope: @unchecked Sendable {
    private(set) var failure: (any Error)?
    private(set) var wasLost: Bool = false
    /// Whether the lease had no other user when the body ended.
    private(set) var wasLast: Bool = false

    private let lease: any LeaseProtocol
    private var leases: [TaskLeases.Entry] = TaskLeases.all
    /// Set only while the child task runs, because the body must not escape.
    private var body: Body?

    init(_ lease: any LeaseProtocol) {
        self.lease = lease
        let isInline: Bool = !leases.isEmpty && TaskLeases.isInInnermostBody
        leases.append(TaskLeases.Entry(lease: lease, isInline: isInline))
    }

    /// Runs the body as a child task, so that it can be cancelled without cancelling the caller.
    ///
    /// The child starts on the caller's thread, so a body that never suspends costs no thread switch.
    @inline(__always)
    func runInChildTask(_ body: Body, isolation: isolated (any Actor)? = #isolation) async {
        await withoutActuallyEscaping(body) { body in
            // The capture isolates this closure to the caller's actor.
            _ = isolation
            self.body = body
            await withGracefulShutdownHandler {
                _ = isolation
                await withDiscardingTaskGroup { group in
                    guard #available(macOS 26, *) else { return group.addTask { await self.run() } }
                    group.addImmediateTask { await self.run() }
                }
            } onGracefulShutdown: {
                self.lease.stopWorkAfterGrace()
            }
            self.body = nil
        }
    }

    @inline(__always)
    private nonisolated(nonsending) func run() async {
        guard let body else { preconditionFailure("a child task has no body") }
        let held: HeldLease = lease.held
        held.canceller?.bodyBegan()
        do {
            try await TaskLeases.$all.withValue(leases) { try await body(lease) }
        } catch {
            failure = error
        }
        wasLost = held.isLost
        wasLast = held.canceller?.bodyEnded() == true
    }
}

extension HeldLease {
    /// Runs a reentrant body, and throws `lost` if the lease is lost by its end.
    fileprivate nonisolated(nonsending) func reportingLoss<Value>(
        _ body: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        let value: Value
        do {
            value = try await body()
        } catch {
            throw isLost ? lossError().wrapping(error) : error
        }
        if isLost { throw lossError() }
        return value
    }
}

extension RedlockError {
    /// Returns this error with the body's error attached, unless that is a cancellation or reports the same loss.
    fileprivate func wrapping(_ failure: (any Error)?) -> RedlockError {
        var error: RedlockError = self
        if let inner = failure as? RedlockError, inner.code == .lost, inner.resource == resource {
            error.underlyingError = inner.underlyingError
        } else if !(failure is CancellationError) {
            error.underlyingError = failure
        }
        return error
    }
}
