// SPDX-License-Identifier: Apache-2.0

import LockCore

/// One call to acquire a lock, from its submission until it has a lease or an error.
///
/// `@unchecked Sendable`: the caller creates it, and after `start` only the event loop uses it.
final class AcquireOperation: @unchecked Sendable {
    enum State {
        /// The lock table has not received the operation yet.
        case submitted
        /// The calling task was cancelled before the lock table received the operation.
        case cancelled
        /// The operation is uncontended, and waits for room in the throttle.
        case throttled
        /// The operation is uncontended, and its first attempt is a member of this batch.
        case batched(BatchExchange<Acquire>, index: Int)
        /// The operation is queued among this client's waiters for the lock.
        case waiting(LockWaiters)
        /// The operation has left the queue of waiters, and is about to complete.
        case leaving
        /// The operation has completed with this lease, and is still uncontended.
        case holding(HeldLease)
        case finished
    }

    /// The relation of a call to the `withLock` bodies in which it is made.
    struct Nesting {
        /// The locks of the bodies that are certain to wait for the call.
        let blockedLocks: [LockKind]
        /// The tasks that wait for those bodies.
        let blockedTasks: [TaskID?]
        /// Whether the calling task was started in a body that holds the requested lock.
        let isUnderSameLock: Bool
    }

    let lock: LockKind
    let terms: LeaseTerms
    /// Whether a contention error should name the holder, which costs a round trip.
    let looksUpHolder: Bool
    /// Cancels the body that runs under the lease; nil if there is no body.
    let canceller: BodyCanceller?
    /// Nil for a call that is outside any body or does not wait.
    let nesting: Nesting?
    let task: TaskID? = .current
    private(set) var wait: WaitPolicy

    private(set) var state: State = .submitted
    /// The sequence number from the lock table; sorting by it keeps simulations deterministic.
    private(set) var sequenceNumber: Int = 0
    private(set) var startTime: Instant = Instant(nanoseconds: 0)
    /// The number of failed attempts; counted only if the operation does not wait.
    private(set) var failedAttemptCount: Int = 0

    private var engine: LockEngine?
    /// The waiting task; nil once the operation has completed.
    private var caller: SuspendedCaller?
    private var result: Result<HeldLease, any Error>?
    private var timer: (any LoopTimer)?
    private var arrivalMicroseconds: Int64?

    init(
        _ lock: LockKind,
        terms: LeaseTerms,
        wait: WaitPolicy,
        looksUpHolder: Bool,
        canceller: BodyCanceller? = nil,
        nesting: Nesting? = nil
    ) {
        self.lock = lock
        self.terms = terms
        self.wait = wait
        self.looksUpHolder = looksUpHolder
        self.canceller = canceller
        self.nesting = nesting
    }

    /// Whether the operation waits for a held lock, instead of failing.
    var waits: Bool {
        if case .never = wait { false } else { true }
    }

    /// The instant at which the operation gives up; nil if it does not wait.
    var deadline: Instant? {
        switch wait {
        case .never: nil
        case .atMost(let time): startTime.advanced(byNanoseconds: time.nanoseconds)
        case .forever: Instant.never
        }
    }

    var asWaiter: WaitStateMachine.Waiter { WaitStateMachine.Waiter(waits: waits, isFair: terms.isFair) }

    var isCancelled: Bool {
        if case .cancelled = state { true } else { false }
    }

    /// The `LockWaiters` in which the operation is queued, if any.
    var waiters: LockWaiters? {
        if case .waiting(let waiters) = state { waiters } else { nil }
    }
}

// MARK: The calling task

extension AcquireOperation {
    /// Shortens the wait to the time that remains of the caller's timeout.
    func limitWait(to remaining: Duration) { wait = .atMost(remaining) }

    /// Selects the engine; this must precede both `start` and `cancel`, which may run concurrently.
    func assign(to engine: LockEngine) { self.engine = engine }

    /// Submits the operation; when the caller is resumed, `takeResult` has the outcome.
    @inline(never)
    func start(resuming caller: SuspendedCaller) {
        guard let engine else { preconditionFailure("an operation was started without an engine") }
        self.caller = caller
        engine.context.inbox.submit(.acquire(self, engine))
    }

    func takeResult() throws -> HeldLease {
        guard let result = result.take() else { preconditionFailure("an operation has no result") }
        return try result.get()
    }

    func cancel() { engine?.submit { $0.locks.cancel(self) } }

    /// Cancels the operation if it is still waiting a short time after the graceful shutdown of its service.
    func endWaitForShutdown(after delay: Duration) {
        engine?.submit { [self] engine in
            guard waits else { return }
            _ = engine.context.schedule(inNanoseconds: delay.nanoseconds) { engine.locks.cancel(self) }
        }
    }
}

// MARK: The event loop

extension AcquireOperation {
    func begin(number: Int, at now: Instant) {
        self.sequenceNumber = number
        startTime = now
    }

    func move(to next: State) { state = next }

    func setTimer(_ timer: any LoopTimer) { self.timer = timer }

    func cancelTimer() { timer.take()?.cancel() }

    func countFailedAttempt() { failedAttemptCount += 1 }

    /// Returns the start time on the nodes' clocks, in microseconds; nil while no node has a vote.
    ///
    /// The first result is cached, so that the operation has the same ticket in all queues.
    func arrival(waitedMicroseconds: Int64, nodeMicroseconds: @autoclosure () -> Int64?) -> Int64? {
        if arrivalMicroseconds == nil { arrivalMicroseconds = nodeMicroseconds().map { $0 - waitedMicroseconds } }
        return arrivalMicroseconds
    }

    /// Marks the operation as complete, and returns the caller to resume; nil if it has already completed.
    func complete(with result: Result<HeldLease, any Error>, as final: State = .finished) -> SuspendedCaller? {
        guard let caller = caller.take() else { return nil }
        self.result = result
        state = final
        return caller
    }
}
