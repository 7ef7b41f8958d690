// SPDX-License-Identifier: Apache-2.0

/// The outcome of a saga that has ended or is stuck.
@nonexhaustive public enum SagaResult: Hashable, Sendable {
    /// All steps succeeded, with these results.
    case completed(SagaAnswers)
    /// The saga was aborted, and all its effects were compensated; ``abort`` has the parts of the reason.
    case compensated(reason: String)
    /// The saga waits for an operator, and may still complete or be compensated.
    case stuck(step: String, reason: String)

    /// The cause, the step and the step's own reason; nil unless the saga was compensated.
    public var abort: SagaAbort? {
        if case .compensated(let reason) = self { SagaAbort(description: reason) } else { nil }
    }
}

extension Saga {
    /// The outcome, or nil while the saga is running or compensating.
    var result: SagaResult? {
        guard ![.running, .compensating].contains(state) else { return nil }
        if let step = stuckSteps.first, let setback = setback(of: step) {
            return .stuck(step: step, reason: setback.reason)
        }
        return progress.abortReason.map { .compensated(reason: $0) } ?? .completed(answers)
    }
}
