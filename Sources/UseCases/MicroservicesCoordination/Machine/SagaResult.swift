// SPDX-License-Identifier: Apache-2.0

/// What a saga has come to.
@nonexhaustive public enum SagaResult: Hashable, Sendable {
    /// All steps are done, with these answers.
    case completed(SagaAnswers)
    /// Every effect that it may have had is undone.
    case compensated(reason: String)
    /// It waits for an operator, and may still be completed or compensated.
    case stuck(step: String, reason: String)
}

extension Saga {
    /// Nil while a coordinator has something to do.
    var result: SagaResult? {
        guard ![.running, .compensating].contains(state) else { return nil }
        if let step = stuckSteps.first, let setback = setback(of: step) {
            return .stuck(step: step, reason: setback.reason)
        }
        return progress.abortReason.map { .compensated(reason: $0) } ?? .completed(answers)
    }
}
