// SPDX-License-Identifier: Apache-2.0

internal import ServiceLifecycle

extension LockClient {
    /// Waits for graceful shutdown, then shuts the client down with ``RedlockConfiguration/shutdownGrace``.
    ///
    /// Use it to run the client in a service group; the client also works without this call. If the task is cancelled,
    /// the client shuts down without a grace time.
    public func run() async throws {
        try? await gracefulShutdown()
        core.shutdownNotice.post(Task.isCancelled ? .request : .serviceGroup)
        await shutdown(graceTime: core.remainingGrace())
    }

    /// Shuts the client down, failing new and waiting calls and ending its leases.
    ///
    /// A lease that outlasts the grace time is lost: its body is cancelled, and ``Lease/ended()`` returns. This method
    /// then waits for the release, as long as the lock could live. It frees no lock itself, because the work may still
    /// run, so a lease that is never released expires with its TTL. Detached leases stay held.
    ///
    /// Returns when the nodes have responded to all commands, or after a node timeout. If the process exits earlier,
    /// released locks may stay on some nodes until they expire.
    ///
    /// - Parameter graceTime: the time that holders get to finish; zero by default. Cancellation ends it.
    public func shutdown(graceTime: Duration = .zero) async {
        await core.shutdown(graceTime: graceTime)
    }
}

extension LockClientCore {
    /// Returns the time that work has left in a graceful shutdown; the first call begins the grace.
    func remainingGrace() -> Duration {
        shutdownNotice.timeForWork(within: engine.context.configuration.shutdownGrace, at: runtime.now())
    }

    /// Returns the time that a wait has left in a graceful shutdown.
    func remainingWait() -> Duration { min(remainingGrace(), GracePeriod.forWaits) }

    func shutdown(graceTime: Duration) async {
        shutdownNotice.post(.request)
        // The first partition shuts down last, because it ends the event stream that all partitions share.
        let others: [LockEngine] = partitions?.close() ?? []
        guard !others.isEmpty else { return await Self.shutDown(engine, graceTime: graceTime) }
        let deadline: ContinuousClock.Instant = .now + min(graceTime, .seconds(86_400))
        engine.submit { $0.refuseWork() }
        await withDiscardingTaskGroup { group in
            for other in others { group.addTask { await Self.shutDown(other, graceTime: graceTime) } }
        }
        await Self.shutDown(engine, graceTime: deadline - .now)
    }

    private static func shutDown(_ engine: LockEngine, graceTime: Duration) async {
        if graceTime > .zero {
            let (grace, end): (AsyncStream<Never>, AsyncStream<Never>.Continuation) = AsyncStream.makeStream()
            engine.submit { $0.awaitHolders(graceNanoseconds: graceTime.nanoseconds) { end.finish() } }
            for await _ in grace {}
        }
        await withCheckedContinuation { continuation in
            engine.submit { $0.shutDown { continuation.resume() } }
        }
    }
}
