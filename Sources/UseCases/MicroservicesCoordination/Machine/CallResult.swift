// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// A call that the state machine of a saga requests from its driver.
package struct PlannedCall: Hashable, Sendable {
    package let step: String
    package let operation: SagaCall.Operation
    /// The request to hold or release the step's marks; nil for an ordinary call.
    var marks: MarkRequest?
}

/// The outcome of a call, as seen by the coordinator.
package enum CallResult: Hashable, Sendable {
    /// The causes of a stuck step that affect later decisions, such as a cancellation or a signal correction.
    package enum Cause: Hashable, Sendable, Codable {
        /// The step may have an effect that its compensation would not find.
        case effectOutsideBarrier
        /// The participant rejected the request as invalid or undecodable.
        case rejectedInput
        /// The step cannot decode the result of another step, or the payload of an event.
        case unreadableAnswer(step: String)
        /// The inquiry about a pivot cannot decode an event's payload, so the pivot's outcome remains unknown.
        case unreadableInInquiry(step: String)
        case markLost
        /// The participant has purged the saga.
        case tooOld
    }

    case answered(BarrierOutcome)
    /// The participant refused the call.
    ///
    /// Behind a barrier, a compensation is harmless, and blocks any late copy of the call.
    case refused(String, isBehindBarrier: Bool = false)
    /// The call had no effect, and may succeed later.
    case postponed(String, pause: Duration?, isBehindBarrier: Bool = false)
    /// The call may have taken effect, or may still do so.
    case unknown(String, pause: Duration? = nil)
    /// The request itself is at fault. Unlike a refusal, this does not prove that the step had no effect.
    case failedPermanently(String)
    /// Another attempt would not help, or would do harm.
    case needsOperator(String, cause: Cause? = nil)

    /// Whether a shutdown of the coordinator may have caused this result.
    var mayBeInterruption: Bool {
        switch self {
        case .postponed, .unknown, .failedPermanently: true
        case .answered, .refused, .needsOperator: false
        }
    }

    /// Classifies an error thrown by a step.
    package init(_ error: any Error) {
        let wrapper: FailureBehindBarrier? = error as? FailureBehindBarrier
        switch wrapper?.failure ?? error {
        case SagaFailure.abort(let reason): self = .refused(reason.forTimeline, isBehindBarrier: wrapper != nil)
        case SagaFailure.retry(let pause, let reason):
            self = .postponed(reason.forTimeline, pause: pause, isBehindBarrier: wrapper != nil)
        case let error as SagaError:
            switch error.code {
            case .blockedByCompensation: self = .refused(error.reason, isBehindBarrier: true)
            case .barrierMissing, .partialEffect: self = .needsOperator(error.reason, cause: .effectOutsideBarrier)
            case .undecodable, .invalidArgument:
                self = .needsOperator(
                    error.reason,
                    cause: error.event.map { .unreadableAnswer(step: $0) } ?? .rejectedInput
                )
            case .markLost: self = .needsOperator(error.reason, cause: .markLost)
            case .tooOld: self = .needsOperator(error.reason, cause: .tooOld)
            case .tooLarge: self = .needsOperator(error.reason)
            case _ where error.isPermanent: self = .failedPermanently(error.reason)
            default: self = .unknown(error.reason, pause: error.retryAfter)
            }
        case let error as any RetryableError where error.isPermanent: self = .failedPermanently("\(error)".forTimeline)
        default: self = .unknown("\(error)".forTimeline)
        }
    }
}

/// A refusal or postponement from a step whose code used a barrier.
struct FailureBehindBarrier: Error, CustomStringConvertible {
    let failure: SagaFailure

    var description: String { "\(failure)" }
}

extension SagaError {
    /// The text that the log stores for this error; it begins with the code, so that it can be searched for.
    var reason: String { "\(code): \(message)".forTimeline }
}

extension String {
    /// The text as a single line of bounded length, which is safe to print in a terminal.
    var forTimeline: String { printable(limit: 500) }
}
