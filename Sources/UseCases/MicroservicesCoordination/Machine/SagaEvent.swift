// SPDX-License-Identifier: Apache-2.0

/// An event in the history of a saga.
public struct SagaEvent: Hashable, Sendable {
    /// The kinds of events.
    @nonexhaustive public enum Kind: String, Hashable, Sendable {
        /// The participant executed a call.
        case performed
        /// The participant had already executed the call, and returned its first result.
        case duplicate
        /// A compensation found nothing to undo.
        case emptyCompensation
        /// The participant refused the call.
        case refused
        /// The participant requested a later attempt.
        case postponed
        /// A call ended with an error.
        case failed
        /// A pivot that must not be repeated is about to be called.
        case announced
        /// Compensation of the saga began.
        case aborted
        /// A step waits for an operator.
        case stuck
        /// An operator requested new attempts.
        case retried
        /// An operator declared that a step took effect.
        case resolvedAsDone
        /// An operator declared that a step has no effect.
        case resolvedAsUndone
        /// The saga was migrated to a newer version.
        case migrated
        /// A timer, or the wait for an event, has begun.
        case waiting
        /// An event has arrived.
        case signalled
        /// A timer has fired, or an event was consumed.
        case resumed
        /// An event did not arrive in time.
        case timedOut
        /// The marks of a step last until the saga ends.
        case marksHeld
        /// The marks of a step were removed.
        case marksReleased
        /// The marks of a step could not be held or released.
        case marksFailed
    }

    /// The kind of event.
    public let kind: Kind
    /// The name of the step, or nil if the event concerns the whole saga.
    public let step: String?
    /// The requested operation, or nil if the event does not concern a call.
    public let operation: SagaCall.Operation?
    /// The reason, or the note of the operator.
    public let detail: String?

    init(_ kind: Kind, step: String? = nil, operation: SagaCall.Operation? = nil, detail: String? = nil) {
        self.kind = kind
        self.step = step
        self.operation = operation
        self.detail = detail
    }

    package init(_ call: PlannedCall, _ result: CallResult) {
        step = call.step
        operation = call.operation
        switch result {
        case .answered where call.marks != nil:
            kind = call.marks == .hold ? .marksHeld : .marksReleased
            detail = nil
        case .answered(let outcome):
            detail = nil
            switch outcome.kind {
            case .performed: kind = .performed
            case .duplicate: kind = .duplicate
            case .emptyCompensation: kind = .emptyCompensation
            }
        case .postponed(let reason, _, _):
            kind = .postponed
            detail = reason
        case .refused(let reason, _):
            kind = call.marks == nil ? .refused : .marksFailed
            detail = reason
        case .unknown(let reason, _), .failedPermanently(let reason), .needsOperator(let reason, _):
            kind = call.marks == nil ? .failed : .marksFailed
            detail = reason
        }
    }
}
