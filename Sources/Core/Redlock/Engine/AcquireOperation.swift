// SPDX-License-Identifier: Apache-2.0

import LockCore

/// One call to acquire: it waits until there is a lease, an error, or no more time.
///
/// `@unchecked Sendable`: the caller makes it; from then on, only the loop touches it.
final class AcquireOperation: @unchecked Sendable {
    /// Lets the task go on that waits; a closure would take memory of its own.
    typealias Completion = UnsafeContinuation<HeldLease, any Error>

    let lock: LockKind
    let terms: LeaseTerms
    /// The caller deducts the time that it has spent before the start.
    var wait: WaitPolicy
    /// Whether an error about contention is to name the holder.
    let looksUpHolder: Bool
    /// Set by the caller before the start.
    var engine: LockEngine?

    /// Nil once the operation has its answer.
    var completion: Completion?
    /// What cancels the body that is to run under the lease.
    var canceller: BodyCanceller?
    /// Whether its task was started in a body that holds the lock.
    var isUnderLock: Bool = false
    var isCancelled = false
    /// How many attempts failed for it, if it does not wait.
    var attemptCount = 0
    /// Its place among all operations of the client, from 1; 0 until it has begun.
    var number = 0
    var begun = Instant(nanoseconds: 0)
    var deadlineTimer: (any LoopTimer)?
    /// Where it waits; nil before and afterwards.
    var line: LineDriver?
    /// Whether it waits without a line, or has got its lease so; see `WaitingRoom.claim`.
    var isClaim: Bool = false
    /// Its place in a batch, while a joint round decides it.
    var member: (batch: BatchExchange<Acquire>, index: Int)?
    /// What its joint round has asked for.
    var footprint: Footprint?
    /// The lease of a claim, until the claim ends.
    var lease: HeldLease?
    /// When it came, by the clocks of the nodes; nil until that was needed and they were known.
    var arrivalMicroseconds: Int64?

    init(_ lock: LockKind, terms: LeaseTerms, wait: WaitPolicy, looksUpHolder: Bool) {
        self.lock = lock
        self.terms = terms
        self.wait = wait
        self.looksUpHolder = looksUpHolder
    }

    /// Whether it is willing to wait for a holder.
    var isPatient: Bool {
        if case .never = wait { false } else { true }
    }

    /// When it gives up; nil if it does not wait.
    var waitEnd: Instant? {
        switch wait {
        case .never: nil
        case .atMost(let time): begun.advanced(byNanoseconds: time.nanoseconds)
        case .forever: Instant.never
        }
    }

    var asWaiter: WaitingLine.Waiter { WaitingLine.Waiter(isPatient: isPatient, isFair: terms.isFair) }

    @inline(never)
    func start(resuming caller: Completion) {
        guard let engine else { preconditionFailure("an operation was started without an engine") }
        completion = caller
        engine.context.inbox.submit(.acquire(self))
    }

    func cancel() { engine?.submit { $0.waitingRoom.cancel(self) } }
}
