// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// An error that a step throws to refuse or postpone a call that had no effect.
///
/// Other errors leave the effect unknown, and are retried unless they are a permanent `RetryableError`. That aborts the
/// saga before the pivot, and otherwise makes the step stuck, as a ``SagaError`` such as `undecodable` always does.
@nonexhaustive public enum SagaFailure: LocalizedError, Hashable, Sendable {
    /// Requests another attempt under the ``SagaRetryPolicy``, no sooner than `after`, which is capped at a day.
    case retry(after: Duration? = nil, reason: String = "the participant asks for another attempt")
    /// Refuses the step.
    ///
    /// Up to the pivot, the earlier steps are then compensated. A retriable step or a compensation that refuses is stuck.
    case abort(reason: String)

    /// The reason.
    public var errorDescription: String? {
        switch self {
        case .retry(_, let reason), .abort(let reason): reason
        }
    }
}
