// SPDX-License-Identifier: Apache-2.0

internal import ServiceLifecycle

extension RedlockClient {
    /// The time for which a stopped module waits for its turn in the group's shutdown.
    ///
    /// A module outside the group has no turn, and ServiceLifecycle does not tell whether a task belongs to a group.
    private var turnTimeout: Duration { max(.seconds(30), core.engine.context.configuration.shutdownGrace * 3) }

    /// Whether the current task's service or this client is shutting down.
    package var isStopping: Bool { Task.isShuttingDownGracefully || core.shutdownNotice.cause != nil }

    /// Runs the work of a module until its service or this client shuts down, whichever comes first.
    ///
    /// - Parameters:
    ///   - grace: the time from the start of the shutdown until the work is cancelled; by default, that of the client.
    ///   - isDismissed: whether the module's owner has asked it to finish, and so awaits its end.
    ///   - work: the module's loops.
    ///   - stop: asks the work to finish.
    /// - Throws: the error of the work; `clientShutDown` if the client was shut down, but not the service.
    package func runService(
        grace: Duration? = nil,
        isDismissed: AtomicFlag = AtomicFlag(),
        _ work: @Sendable () async throws -> Void,
        onShutdown stop: @escaping @Sendable () -> Void = {}
    ) async throws {
        let period: GracePeriod = GracePeriod(grace ?? core.remainingGrace(), runtime, onBegin: stop)
        core.shutdownNotice.add(period)
        defer { core.shutdownNotice.remove(period) }
        do {
            try await period.run { try await work() }
        } catch {
            let isStop: Bool = error is CancellationError || (error as? RedlockError)?.code == .clientShutDown
            guard isStop, period.hasBegun, !Task.isCancelled else { throw error }
        }
        guard period.hasBegun else { return }
        if core.shutdownNotice.cause == .serviceGroup {
            // A group fails if a service ends before its turn, which comes late for those listed before the client.
            try? await cancelWhenGracefulShutdown { [runtime, end = runtime.now() + turnTimeout] in
                while !isDismissed.isSet, runtime.now() < end { try await runtime.sleep(for: .milliseconds(100)) }
            }
        }
        guard !Task.isShuttingDownGracefully, !isDismissed.isSet else { return }
        try Task.checkCancellation()
        throw RedlockError.shutDown
    }
}
