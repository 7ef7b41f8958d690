// SPDX-License-Identifier: Apache-2.0

/// One step of a saga, or several that are called side by side.
///
/// First come the steps that can be undone, then at most one pivot, then the steps that must succeed.
public struct SagaStage<Input: Sendable>: Sendable {
    /// How a coordinator finds out what became of a pivot whose answer was lost.
    @nonexhaustive public enum Recovery: Sendable {
        /// It calls again: for a participant with a barrier, or with keys of idempotency.
        case callAgain
        /// It asks; it calls again only after ``SagaFailure/retry(after:reason:)``.
        ///
        /// The inquiry returns the answer if the pivot has happened. It throws ``SagaFailure/abort(reason:)`` if the pivot has not
        /// happened **and cannot happen any more**: the call may still be on its way. After any other error, it is asked again.
        case ask(SagaAction<Input>)
        /// The saga is stuck until an operator resolves the step.
        case askOperator
    }

    struct Step: Sendable {
        let name: String
        let role: SagaPlan.Role
        let actions: [SagaCall.Operation: SagaAction<Input>]
        var wait: Wait?
    }

    let steps: [Step]
    var lockNames: [@Sendable (Input) -> [String]] = []

    /// A step that can be undone.
    ///
    /// - Parameters:
    ///   - name: what the log and the barrier know it by.
    ///   - action: does it.
    ///   - compensation: undoes it. It is called if the action succeeded, or an attempt of it went unanswered; without a barrier, it must
    ///     then check that there is something to undo.
    public static func step(_ name: String, _ action: SagaAction<Input>, compensation: SagaAction<Input>) -> SagaStage {
        SagaStage(steps: [
            Step(name: name, role: .compensable, actions: [.action: action, .compensation: compensation])
        ])
    }

    /// The step that decides: if it is refused, the saga is compensated; if it succeeds, the saga only goes forward.
    ///
    /// Once the saga has reached it, the deadline does not turn the saga back. Its refusal must hold for all attempts, as that of a
    /// barrier does.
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

    /// A step that must succeed: it is called until it does, or is stuck.
    public static func retriable(_ name: String, _ action: SagaAction<Input>) -> SagaStage {
        SagaStage(steps: [Step(name: name, role: .retriable, actions: [.retriableAction: action])])
    }

    /// Steps that are called side by side: all with a compensation, or all retriable.
    public static func parallel(_ stages: [SagaStage]) -> SagaStage {
        SagaStage(steps: stages.flatMap(\.steps), lockNames: stages.flatMap(\.lockNames))
    }

    /// Holds locks while the steps of this stage are called, or their compensations.
    ///
    /// All are taken together, so their order does not matter, and a repeated name counts once. They are held for one attempt, and
    /// not between attempts or stages: for that, set a ``SagaMark``. The steps find the token in ``SagaContext/grant``.
    ///
    /// - Parameter names: the names of the locks of a saga, 64 at most.
    public func locking(_ names: @escaping @Sendable (Input) -> [String]) -> SagaStage {
        SagaStage(steps: steps, lockNames: lockNames + [names])
    }
}
