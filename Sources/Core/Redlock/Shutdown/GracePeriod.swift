// SPDX-License-Identifier: Apache-2.0

internal import LockCore
internal import ServiceLifecycle
internal import Synchronization

/// Runs one operation, and cancels it a fixed time after the graceful shutdown of its service has begun.
final class GracePeriod: Sendable {
    /// The time for which a call may still wait during a graceful shutdown.
    ///
    /// It is not zero, because a request that a server is finishing must still get a lock that is free or briefly held.
    static let forWaits: Duration = .milliseconds(500)

    private struct State {
        var hasBegun: Bool = false
        var timer: Task<Void, any Error>?
    }

    private let duration: @Sendable () -> Duration
    private let runtime: Runtime
    private let onBegin: @Sendable () -> Void
    private let canceller: BodyCanceller = BodyCanceller()
    private let state: Mutex<State> = Mutex(State())

    /// - Parameter duration: evaluated when the period begins.
    init(
        _ duration: @escaping @autoclosure @Sendable () -> Duration,
        _ runtime: Runtime,
        onBegin: @escaping @Sendable () -> Void = {}
    ) {
        self.duration = duration
        self.runtime = runtime
        self.onBegin = onBegin
    }

    var hasBegun: Bool { state.withLock { $0.hasBegun } }

    /// Begins the period, unless it has begun already.
    func begin() {
        guard !state.withLock({ exchange(&$0.hasBegun, with: true) }) else { return }
        onBegin()
        let duration: Duration = duration()
        let timer: Task<Void, any Error> = Task.detached(executorPreference: runtime.executor) { [self] in
            try await runtime.sleep(for: duration)
            canceller.cancel()
        }
        state.withLock { $0.timer = timer }
    }

    /// Runs the operation in a child task, on the caller's actor.
    func run<Value>(
        isolation: isolated (any Actor)? = #isolation,
        _ operation: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        defer { state.withLock { $0.timer }?.cancel() }
        var result: Value?
        try await BorrowedBody<Void>.lend { _ in
            // The capture isolates this closure, which a child task calls, to the caller's actor.
            stay(on: isolation)
            result = try await operation()
        } to: { body in
            try await withGracefulShutdownHandler {
                try await runInChildTask(body)
            } onGracefulShutdown: {
                self.begin()
            }
        }
        guard let result else { preconditionFailure("a body that did not throw has returned a result") }
        return result
    }

    private func runInChildTask(_ body: BorrowedBody<Void>) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { [canceller] in
                canceller.bodyBegan()
                defer { _ = canceller.bodyEnded() }
                try await body(())
            }
        }
    }
}

extension Runtime {
    /// Runs an operation that waits for others, and cancels it at the graceful shutdown of the caller's service.
    ///
    /// - Parameter client: the client whose grace applies, if there is one.
    package func waitUnlessShutDown<Value>(
        withGraceOf client: RedlockClient?,
        isolation: isolated (any Actor)? = #isolation,
        _ wait: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        // Without a client, nothing tells how much of the grace is left.
        try await GracePeriod(client?.core.remainingWait() ?? GracePeriod.forWaits / 2, self).run(wait)
    }

    /// Runs a user's body, and cancels it if it outlasts the grace after a graceful shutdown.
    ///
    /// - Parameter client: the client whose grace applies; nil for the default.
    package func runBody<Value>(
        withGraceOf client: RedlockClient?,
        isolation: isolated (any Actor)? = #isolation,
        _ body: nonisolated(nonsending) () async throws -> Value
    ) async throws -> Value {
        // The body of a lock has its own grace, and a child task could not re-enter that lock.
        if TaskLeases.isInInnermostBody { return try await body() }
        let period: GracePeriod = GracePeriod(
            client?.core.remainingGrace()
                ?? ShutdownNotice().timeForWork(within: RedlockConfiguration().shutdownGrace, at: now()),
            self
        )
        return try await period.run(body)
    }
}
