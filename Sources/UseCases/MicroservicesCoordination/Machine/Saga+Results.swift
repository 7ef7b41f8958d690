// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The decisions that follow from the results of calls.
extension Saga {
    /// Applies the results of one round of calls.
    ///
    /// - Parameters:
    ///   - stepPolicies: The policies of the steps that have their own, which apply to their actions.
    ///   - jitter: A random number from 0 to 1, which spreads the retries of sagas that failed together.
    ///   - isStopping: Whether the calls were told to stop, so that their errors count as cancellations.
    mutating func receive(
        _ results: [(call: PlannedCall, result: CallResult)],
        at now: UnixTime,
        retrying policy: SagaRetryPolicy,
        stepPolicies: [String: SagaRetryPolicy] = [:],
        random jitter: Double,
        isStopping: Bool = false
    ) {
        let retry: RetryContext = RetryContext(policy: policy, now: now, jitter: jitter)
        let wasFinished: Bool = isFinished
        var cause: SagaAbort?
        for (call, result) in results {
            if call.operation == .action, closesAttempt(result) { self[call.step].openAttempts -= 1 }
            if isStopping, result.mayBeInterruption { continue }
            if call.marks != nil {
                receiveMarkResult(result, of: call, retry)
                continue
            }
            // The outcome of a job's attempt also settles the interrupted attempts that it repeats.
            if plan.isJob == true { self[call.step].openAttempts = 0 }
            unloggedEvents.append(SagaEvent(call, result))
            if isCompensating, call.operation != .compensation {
                receiveAfterCancellation(result, of: call.step)
                continue
            }
            let own: SagaRetryPolicy? = isCompensating ? nil : stepPolicies[call.step]
            let outcome: SagaAbort? = apply(
                result,
                of: call,
                RetryContext(policy: own ?? policy, now: now, jitter: jitter),
                abortsAfter: own?.attempts
            )
            cause = cause ?? outcome
        }
        if let cause { abort(cause) }
        if !wasFinished { advance(at: now) }
    }

    /// Applies the result of one call, and returns the cause if the saga must be aborted.
    ///
    /// - Parameter attempts: The number of failures that abort the saga before its deadline.
    private mutating func apply(
        _ result: CallResult,
        of call: PlannedCall,
        _ retry: RetryContext,
        abortsAfter attempts: Int?
    )
        -> SagaAbort?
    {
        let step: String = call.step
        switch result {
        case .answered(let outcome) where outcome.kind == .emptyCompensation && self[step].answer != nil:
            leaveToOperator(step, because: "it is done, and the barrier has found nothing to undo: undo it by hand")
        case .answered where isCompensating: markUndone(step)
        case .answered(let outcome):
            self[step] = Step(answer: outcome.answer)
            if outcome.hasMarks == true, role.isRepeatable { scheduleMarkHold(of: step) }
        case .refused(let reason, _) where isCompensating || role == .retriable:
            leaveToOperator(step, because: "refused, though it must succeed: \(reason)")
        case .refused(let reason, _):
            self[step].setback = nil
            return SagaAbort(.refused, step: step, reason: reason)
        // The attempt stays open, so the step is compensated too.
        case .failedPermanently(let reason) where canAbort: return SagaAbort(.failed, step: step, reason: reason)
        // The inquiry that follows determines whether the pivot took effect.
        case .failedPermanently(let reason) where role == .askablePivot && call.operation == .action:
            return apply(.unknown(reason), of: call, retry, abortsAfter: attempts)
        case .failedPermanently(let reason): leaveToOperator(step, because: "a retry cannot help: \(reason)")
        case .postponed(let reason, let pause, _), .unknown(let reason, let pause):
            let setback: StepFailure = failureWithRetry(of: step, because: reason, after: pause, retry)
            self[step].setback = setback
            if canAbort, setback.failures >= attempts ?? .max { return SagaAbort(.failed, step: step, reason: reason) }
        case .needsOperator(let reason, let cause): markStuck(reason, cause, of: call, at: retry.now)
        }
        return nil
    }

    /// Returns whether the result of an action proves that the attempt needs neither a compensation nor an inquiry.
    private func closesAttempt(_ result: CallResult) -> Bool {
        switch result {
        case .refused(_, let isBehindBarrier), .postponed(_, _, let isBehindBarrier):
            !isBehindBarrier || role != .compensable
        case .answered, .unknown, .failedPermanently, .needsOperator: false
        }
    }

    /// The inputs that determine the time of a retry.
    struct RetryContext {
        let policy: SagaRetryPolicy
        let now: UnixTime
        let jitter: Double

        func setback(after failures: Int, because reason: String, atLeast requestedDelay: Duration? = nil)
            -> StepFailure
        {
            let pause: Duration = policy.backoffDelay(
                afterFailures: failures,
                atLeast: requestedDelay ?? .zero,
                random: jitter
            )
            return StepFailure(failures: failures, reason: reason, nextAttempt: now + pause)
        }
    }

    /// Schedules a retry, or makes the step stuck if its attempts are exhausted and the deadline cannot abort the saga.
    mutating func failureWithRetry(
        of step: String,
        because reason: String,
        after requestedDelay: Duration?,
        _ retry: RetryContext
    )
        -> StepFailure
    {
        let failures: Int = (setback(of: step)?.failures ?? 0) + 1
        guard failures >= retry.policy.attempts, !canAbort else {
            return retry.setback(after: failures, because: reason, atLeast: requestedDelay)
        }
        return recordStuck(step, because: "attempt \(failures) was the last: \(reason)", failures: failures)
    }
}
