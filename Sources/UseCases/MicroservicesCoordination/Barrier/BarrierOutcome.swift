// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The response of a barrier to a successful call.
public struct BarrierOutcome: Hashable, Sendable, Codable {
    /// The ways in which a barrier handles a successful call.
    @nonexhaustive public enum Kind: String, Hashable, Sendable, Codable {
        /// The code ran in this call.
        case performed
        /// The code ran in an earlier call, whose result is returned.
        case duplicate
        /// The compensation had nothing to undo, and the action is blocked from now on.
        case emptyCompensation
    }

    /// The way in which the barrier handled the call.
    public let kind: Kind
    /// The value that the step's code returned.
    public let answer: SagaAnswer
    /// Nil unless the step has marks, as in the encoding of an older barrier.
    package let hasMarks: Bool?

    package init(_ kind: Kind, _ answer: SagaAnswer = .empty, hasMarks: Bool = false) {
        (self.kind, self.answer, self.hasMarks) = (kind, answer, hasMarks ? true : nil)
    }
}

extension SagaError {
    static func blockedByCompensation(_ call: SagaCall) -> SagaError {
        SagaError(.blockedByCompensation, "\(call.step) of \(call.saga) came after its compensation, and has no effect")
    }

    static func staleCoordinator(of shard: String, _ token: FencingToken, highest: FencingToken) -> SagaError {
        SagaError(
            .staleCoordinator,
            "the token \(token) of \(shard) is stale: the barrier has seen \(highest)"
        )
    }
}

extension SagaCall {
    /// Set when the code of a step uses a barrier, which makes the compensation of that step harmless.
    package static let barrierUse: TaskLocal<AtomicFlag?> = TaskLocal(wrappedValue: nil)
}

extension SagaFailure {
    /// Set when a barrier refuses a call.
    ///
    /// Unlike a refusal by other code, that proves that no earlier attempt had an effect.
    package static let barrierRefusal: TaskLocal<AtomicFlag?> = TaskLocal(wrappedValue: nil)

    /// What a barrier keeps when an inquiry comes before the action.
    static let notArrivedReason = "it was not done when the coordinator asked"
}

extension Result where Failure == any Error {
    /// Returns this verdict of a barrier, and sets `SagaFailure.barrierRefusal` if it is a refusal.
    func notingRefusal() -> Self {
        if case .failure(SagaFailure.abort) = self { SagaFailure.barrierRefusal.get()?.set() }
        return self
    }
}
