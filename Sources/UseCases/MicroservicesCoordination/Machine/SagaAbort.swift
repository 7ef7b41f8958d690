// SPDX-License-Identifier: Apache-2.0

/// The cause for which a saga was compensated.
public struct SagaAbort: Hashable, Sendable, CustomStringConvertible {
    /// The kinds of causes.
    @nonexhaustive public enum Cause: CaseIterable, Sendable {
        /// A step threw ``SagaFailure/abort(reason:)``.
        case refused
        /// A step threw a permanent error, used up the attempts of its own retry policy, or lost its mark.
        case failed
        /// An event did not arrive in time.
        case eventTimedOut
        /// An operator resolved a step as undone.
        case resolved
        /// The saga was cancelled.
        case cancelled
        /// The saga's deadline passed.
        case deadline
    }

    /// The kind of cause.
    public let cause: Cause
    /// The step or event that caused the abort, or that was failing at the deadline; nil if there is none.
    public let step: String?
    /// The reason that the step or the cancellation gave, without any addition; nil if there is none.
    public let reason: String?

    init(_ cause: Cause, step: String? = nil, reason: String? = nil) {
        self.cause = cause
        self.step = step
        self.reason = reason
    }

    /// The text that ``SagaResult/compensated(reason:)`` carries.
    public var description: String {
        let (prefix, suffix): (String, String) = cause.textAroundStep
        let subject: String = step.map { (cause == .deadline ? "; " : "") + $0 } ?? ""
        return prefix + subject + suffix + (reason.map { ": \($0)" } ?? "")
    }

    /// Reads the description, which is the form that the log stores.
    ///
    /// It is unambiguous, because the name of a step contains neither a space nor a colon.
    init(description: String) {
        let head: Substring = description.prefix { $0.unicodeScalars.first != ":" }
        let tail: String.UnicodeScalarView.SubSequence = description.unicodeScalars.dropFirst(head.unicodeScalars.count)
        let reason: String? = tail.isEmpty ? nil : String(tail.dropFirst(2))
        let steps: [String?] = [nil] + head.split(separator: " ").map(String.init)
        let candidates: [SagaAbort] = Cause.allCases.flatMap { cause in
            steps.map { SagaAbort(cause, step: $0, reason: reason) }
        }
        self = candidates.first { $0.description == description } ?? SagaAbort(.failed, reason: description)
    }
}

extension SagaAbort.Cause {
    fileprivate var textAroundStep: (String, String) {
        switch self {
        case .refused: ("", " was refused")
        case .failed: ("", " has failed")
        case .eventTimedOut: ("the event ", " did not arrive in time")
        case .resolved: ("an operator has resolved ", " as undone")
        case .cancelled: ("cancelled", "")
        case .deadline: ("the deadline has passed", "")
        }
    }
}
