// SPDX-License-Identifier: Apache-2.0

/// Something that has happened to a saga.
public struct SagaEvent: Hashable, Sendable {
    /// The kinds of events; more may come.
    @nonexhaustive public enum Kind: String, Hashable, Sendable {
        /// The participant has carried out a call.
        case performed
        /// It had done so before, and has repeated its first answer.
        case duplicate
        /// A compensation has found nothing to undo.
        case emptyCompensation
        /// The participant has refused.
        case refused
        /// The participant has asked for a later attempt.
        case postponed
        /// A call has ended with an error.
        case failed
        /// A pivot that must not be repeated is about to be called.
        case announced
        /// The saga is compensated from now on.
        case aborted
        /// A step waits for an operator.
        case stuck
        /// An operator has asked for new attempts.
        case retried
        /// An operator has said that the effect of a step is there.
        case resolvedAsDone
        /// An operator has said that the effect of a step is not there.
        case resolvedAsUndone
        /// The saga goes on in a newer version.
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

    /// What has happened.
    public let kind: Kind
    /// The step; nil if it is about the whole saga.
    public let step: String?
    /// What was asked for; nil if it is about no call.
    public let operation: SagaCall.Operation?
    /// The reason, or the note of the operator.
    public let detail: String?

    init(_ kind: Kind, step: String? = nil, operation: SagaCall.Operation? = nil, detail: String? = nil) {
        (self.kind, self.step, self.operation, self.detail) = (kind, step, operation, detail)
    }

    package init(_ call: PlannedCall, _ result: CallResult) {
        (step, operation) = (call.step, call.operation)
        switch result {
        case .answered where call.marks != nil:
            (kind, detail) = (call.marks == .hold ? .marksHeld : .marksReleased, nil)
        case .answered(let outcome):
            detail = nil
            switch outcome.kind {
            case .performed: kind = .performed
            case .duplicate: kind = .duplicate
            case .emptyCompensation: kind = .emptyCompensation
            }
        case .postponed(let reason, _, _): (kind, detail) = (.postponed, reason)
        case .refused(let reason, _): (kind, detail) = (call.marks == nil ? .refused : .marksFailed, reason)
        case .unknown(let reason, _), .needsOperator(let reason, _):
            (kind, detail) = (call.marks == nil ? .failed : .marksFailed, reason)
        }
    }
}
