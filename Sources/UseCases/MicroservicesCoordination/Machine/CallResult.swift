// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// A call that a saga needs.
package struct PlannedCall: Hashable, Sendable {
    package let step: String
    package let operation: SagaCall.Operation
    /// Set if the call is about the marks that the step has set.
    var marks: MarkRequest?
}

/// What a coordinator knows after a call.
package enum CallResult: Hashable, Sendable {
    /// The reasons for a stuck step that a later decision depends on.
    package enum Cause: Hashable, Sendable, Codable {
        /// The step may have an effect that its compensation would not find.
        case effectOutsideBarrier
        /// The participant cannot use what it was sent.
        case rejectedInput
        /// The step cannot read the answer of another, which may be the payload of an event.
        case unreadableAnswer(step: String)
        /// The inquiry about a pivot cannot read it, which says nothing about the effect of that pivot.
        case unreadableInInquiry(step: String)
        case markLost
        /// The participant has purged the saga.
        case tooOld
    }

    case answered(BarrierOutcome)
    /// Behind a barrier, a compensation is harmless, and blocks any late copy of the call.
    case refused(String, isBehindBarrier: Bool = false)
    /// It had no effect, and may succeed later.
    case postponed(String, pause: Duration?, isBehindBarrier: Bool = false)
    /// It may have had its effect, or may still have it.
    case unknown(String, pause: Duration? = nil)
    /// Another attempt would not help, or would do harm.
    case needsOperator(String, cause: Cause? = nil)

    /// What an error of a step means.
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
            default: self = .unknown(error.reason, pause: error.retryAfter)
            }
        default: self = .unknown("\(error)".forTimeline)
        }
    }
}

/// The decision of an action that has used a barrier.
struct FailureBehindBarrier: Error, CustomStringConvertible {
    let failure: SagaFailure

    var description: String { "\(failure)" }
}

extension SagaError {
    /// As the log keeps it: the code first, for searches.
    var reason: String { "\(code): \(message)".forTimeline }
}

extension String {
    /// One line of a bounded length, which is safe to show in a terminal.
    var forTimeline: String { printable(limit: 500) }
}
