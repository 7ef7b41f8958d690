// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Logging
import Redlock
import Synchronization

/// Limits the number of calls that have timed out but ignore their cancellation.
///
/// Such a call may be blocking a thread of the shared pool, so further calls of its step run on dedicated threads.
final class AbandonedCalls: Sendable {
    private final class Attempt: Sendable {
        let call: PreparedCall
        let hasEnded: AtomicFlag = AtomicFlag()

        init(_ call: PreparedCall) { self.call = call }
    }

    private final class DedicatedThread: TaskExecutor {
        /// A serial queue, which gets a thread even if all cores are busy.
        private let queue: DispatchQueue = DispatchQueue(label: "redlock.saga-call")

        func enqueue(_ job: UnownedJob) { queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) } }
    }

    private static let limitPerCall: Int = 3
    private static let limit: Int = 64

    private let runtime: Runtime
    private let logger: Logger
    private let attempts: Mutex<[Attempt]> = Mutex([])

    init(_ runtime: Runtime, _ logger: Logger) {
        self.runtime = runtime
        self.logger = logger
    }

    private var running: [PreparedCall] {
        attempts.withLock { attempts in
            attempts.removeAll { $0.hasEnded.isSet }
            return attempts.map(\.call)
        }
    }

    /// Whether so many calls are abandoned that the coordinator should hand over its shards.
    var isSaturated: Bool { running.count >= Self.limit }

    /// Makes a call with a timeout, or postpones it if too many of its attempts are still running.
    func perform(_ call: PreparedCall, under grant: (any FencedGrant)?, timeout: Duration) async throws
        -> BarrierOutcome
    {
        let callsOfStep: [PreparedCall] = running.filter {
            $0.planned == call.planned && $0.record.saga.plan.name == call.record.saga.plan.name
        }
        let ownCount: Int = callsOfStep.count { $0.call.saga == call.call.saga }
        if ownCount > 0 {
            logger.warning(
                "a saga call has timed out and is still running: it blocks, or ignores cancellation",
                metadata: ["saga": "\(call.call.saga)", "step": "\(call.call.step)", "attempts": "\(ownCount)"]
            )
        }
        guard ownCount < Self.limitPerCall, callsOfStep.isEmpty || !isSaturated else {
            throw SagaFailure.retry(
                after: timeout,
                reason: "\(callsOfStep.count) timed-out calls of this step are still running"
            )
        }
        let attempt: Attempt = Attempt(call)
        defer { if !attempt.hasEnded.isSet, !Task.isCancelled { attempts.withLock { $0.append(attempt) } } }
        let ownership: LeaseOwnership = LeaseOwnership()
        return try await runtime.withTimeLimit(timeout) { [runtime] in
            defer { attempt.hasEnded.set() }
            let thread: DedicatedThread? = callsOfStep.isEmpty || runtime.executor != nil ? nil : DedicatedThread()
            return try await withTaskExecutorPreference(thread) {
                try await ownership.lend { try await call.perform(under: grant) }
            }
        }
    }
}
