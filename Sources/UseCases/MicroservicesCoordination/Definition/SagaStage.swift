// SPDX-License-Identifier: Apache-2.0

/// One step of a saga, or several that run concurrently.
///
/// Steps with a compensation come first, then at most one pivot, then the retriable steps.
public struct SagaStage<Input: Sendable>: Sendable {
    /// The strategy for determining the outcome of a pivot whose response was lost.
    @nonexhaustive public enum Recovery: Sendable {
        /// Repeats the call, which requires a barrier or idempotency keys; this is the default.
        case callAgain
        /// Sends an inquiry; the pivot itself is repeated only after ``SagaFailure/retry(after:reason:)``.
        ///
        /// The inquiry returns the result if the pivot took effect. It throws ``SagaFailure/abort(reason:)`` only if
        /// the pivot has not **and never can**: the call may still be in flight. After any other error, it is repeated.
        case ask(SagaAction<Input>)
        /// Leaves the saga stuck until an operator resolves the step, or retries it by name.
        case askOperator
    }

    struct Step: Sendable {
        let name: String
        let role: SagaPlan.Role
        let actions: [SagaCall.Operation: SagaAction<Input>]
        var wait: Wait?
        var timeout: Duration?
        var retryPolicy: SagaRetryPolicy?
    }

    let steps: [Step]
    var lockNames: [@Sendable (Input) -> [String]] = []

    /// Creates a step that can be compensated.
    ///
    /// Compensations run in reverse order, must not refuse, and should reverse the change instead of restoring an old
    /// value.
    ///
    /// - Parameters:
    ///   - name: The step's unique name in the log and the barrier.
    ///   - action: Applies the effect; it is retried until the deadline.
    ///   - compensation: Reverses the effect, behind the same barrier. It also runs after an unanswered attempt, so
    ///     without a barrier it must check that there is something to undo.
    public static func step(_ name: String, _ action: SagaAction<Input>, compensation: SagaAction<Input>) -> SagaStage {
        SagaStage(steps: [
            Step(name: name, role: .compensable, actions: [.action: action, .compensation: compensation])
        ])
    }

    /// Creates the last step that may refuse: a refusal compensates the saga, and a success commits it.
    ///
    /// The deadline does not abort a saga that has reached its pivot. A refusal must hold for all attempts, as that of
    /// a barrier does.
    public static func pivot(
        _ name: String,
        _ action: SagaAction<Input>,
        whenUnanswered recovery: Recovery = .callAgain
    ) -> SagaStage {
        let step =
            switch recovery {
            case .callAgain: Step(name: name, role: .pivot, actions: [.action: action])
            case .ask(let inquiry):
                Step(name: name, role: .askablePivot, actions: [.action: action, .inquiry: inquiry])
            case .askOperator: Step(name: name, role: .unrepeatablePivot, actions: [.action: action])
            }
        return SagaStage(steps: [step])
    }

    /// Creates a step that must succeed, and becomes stuck if it refuses or exhausts its attempts.
    public static func retriable(_ name: String, _ action: SagaAction<Input>) -> SagaStage {
        SagaStage(steps: [Step(name: name, role: .retriable, actions: [.retriableAction: action])])
    }

    /// Creates a stage of concurrent steps, which must all have a compensation or all be retriable.
    public static func parallel(_ stages: [SagaStage]) -> SagaStage {
        SagaStage(steps: stages.flatMap(\.steps), lockNames: stages.flatMap(\.lockNames))
    }

    /// Returns a stage that holds locks while its steps or their compensations run.
    ///
    /// The locks are acquired together, so order and duplicates do not matter. They are held for one attempt; to span
    /// attempts or stages, set a ``SagaMark``. Fence writes with ``SagaContext/grant``.
    ///
    /// - Parameter names: Returns the names of at most 64 locks for an input.
    public func locking(_ names: @escaping @Sendable (Input) -> [String]) -> SagaStage {
        SagaStage(steps: steps, lockNames: lockNames + [names])
    }

    /// Returns a stage whose calls, including compensations, are cancelled after this time instead of the `callTimeout`.
    ///
    /// The range is 1 ms to a day. In a parallel stage, it applies to the steps that have no timeout of their own.
    public func timeout(_ limit: Duration) -> SagaStage {
        changingSteps { $0.timeout = $0.timeout ?? limit }
    }

    /// Returns a stage whose actions are retried by this policy instead of the definition's.
    ///
    /// If a step with a compensation uses up these attempts, the saga is compensated without waiting for its deadline.
    /// Compensations keep the definition's policy. In a parallel stage, it applies to the steps that have none.
    public func retrying(_ policy: SagaRetryPolicy) -> SagaStage {
        changingSteps { $0.retryPolicy = $0.retryPolicy ?? policy }
    }

    private func changingSteps(_ change: (inout Step) -> Void) -> SagaStage {
        var steps: [Step] = steps
        for index in steps.indices { change(&steps[index]) }
        return SagaStage(steps: steps, lockNames: lockNames)
    }
}

extension SagaStage.Step {
    func validateLimits() throws(SagaError) {
        guard wait == nil || timeout == nil && retryPolicy == nil else {
            throw SagaError(.invalidArgument, "\(name) is a timer or an event, and makes no call to time out or retry")
        }
        guard timeout.map(Duration.validDelayRange.contains) ?? true else {
            throw SagaError(.invalidArgument, "the timeout of \(name) must be 1 ms to a day")
        }
        try retryPolicy?.validate()
    }
}
