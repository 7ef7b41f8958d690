// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// A call that a saga needs.
package struct PlannedCall: Hashable, Sendable {
    package let step: String
    package let operation: SagaCall.Operation
}

/// What a coordinator knows after a call.
package enum CallResult: Hashable, Sendable {
    case answered(BarrierOutcome)
    case refused(String)
    /// It had no effect, and may succeed later.
    case postponed(String, pause: Duration?)
    /// It may have had its effect, or may still have it.
    case unknown(String, pause: Duration? = nil)
    /// Another attempt would not help, or would do harm.
    case needsOperator(String)

    /// What an error of a step means.
    package init(_ error: any Error) {
        switch error {
        case SagaFailure.abort(let reason): self = .refused(reason.forTimeline)
        case SagaFailure.retry(let pause, let reason): self = .postponed(reason.forTimeline, pause: pause)
        case let error as SagaError:
            switch error.code {
            case .blockedByCompensation: self = .refused(error.reason)
            case .tooOld, .barrierMissing, .partialEffect, .undecodable, .tooLarge, .invalidArgument:
                self = .needsOperator(error.reason)
            // Also `staleCoordinator`: if that is true, the log refuses this result, and the coordinator gives up its shard.
            default: self = .unknown(error.reason, pause: error.retryAfter)
            }
        default: self = .unknown("\(error)".forTimeline)
        }
    }
}

extension SagaError {
    /// As the log keeps it: the code first, for searches.
    var reason: String { "\(code): \(message)".forTimeline }
}

extension String {
    /// Whether this is the logged reason of an error with one of the codes.
    func isReason(of codes: SagaError.Code...) -> Bool { codes.contains { hasPrefix("\($0): ") } }

    /// One line of a bounded length, which is safe to show in a terminal.
    var forTimeline: String { printable(limit: 500) }
}
