// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset

/// What a step throws to tell its decision.
///
/// After any other error, the coordinator does not know whether the step had its effect, and calls again.
@nonexhaustive public enum SagaFailure: LocalizedError, Hashable, Sendable {
    /// Nothing was done; call again by the ``SagaRetryPolicy``, but not before that time (a day at most).
    case retry(after: Duration? = nil, reason: String = "the participant asks for another attempt")
    /// The participant refuses, and nothing was done.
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
