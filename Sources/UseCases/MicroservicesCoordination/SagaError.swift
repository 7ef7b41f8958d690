// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// Why a saga was not started or changed, or why a call of it was not carried out.
public struct SagaError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    @nonexhaustive public enum Code: String, ErrorCode {
        /// The ID belongs to a saga with another input, or of another definition.
        case repeatedWithOtherInput
        /// The log has no saga with that ID.
        case unknownSaga
        /// The log knows that version of the definition with other steps.
        case unknownVersion
        /// A saga cannot go on in a newer version, as it has begun a step that was removed, moved or changed.
        case stepRemoved
        /// An operator wants to decide about a step that is not stuck.
        case notStuck
        /// An operator wants a retry, and has not named the step, which may then have its effect twice.
        case unrepeatable
        /// The action came after its compensation (a hanging action), and was not carried out.
        case blockedByCompensation
        /// The call is from a coordinator whose successor has been here.
        case staleCoordinator
        /// The saga is from before the last purge, so that a repeat cannot be told from a first call.
        case tooOld
        /// The ID is of a time that the clock of the log has not reached.
        case clocksApart
        /// The participant has answered, but not through a barrier.
        case barrierMissing
        /// A script has failed in Redis, which undoes nothing: a part of its effect may be there.
        case partialEffect
        /// An input or an answer is missing, or not of the type that was asked for.
        case undecodable
        /// An input or an answer has more than ``SagaAnswer/maximumByteCount`` bytes.
        case tooLarge
        /// A call had no answer in time, or none that tells what became of it.
        case unanswered
        /// The tables were made by a newer version of this package.
        case newerSchema
        /// The database cannot be used.
        case storeUnavailable
        /// The database did not answer, and may have made the change: make the same request again.
        case outcomeUnknown
        /// An argument cannot be used.
        case invalidArgument
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        case storeRejected
        /// The saga has reached its pivot, or has completed.
        case notCancellable
        /// The saga has stopped waiting for the event.
        case notWaiting
        /// A mark has expired before the saga could hold it, and another saga has marked the resource since.
        case markLost
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { [.storeUnavailable, .outcomeUnknown, .unanswered].contains(code) }

    /// What happened, and what to do.
    public let message: String
    /// For `undecodable` and `invalidArgument`: the event, or other step, whose answer cannot be used.
    public let event: String?
    /// The step whose answer the log lacks.
    var unansweredStep: String?
    /// The delay that the participant has requested before the next attempt.
    package var retryAfter: Duration?

    /// What happened, and what to do.
    public var description: String { message }

    /// An error; for a transport of your own, which carries the errors of a barrier back to the coordinator.
    public init(_ code: Code, _ message: String, event: String? = nil) {
        (self.code, self.message, self.event) = (code, message, event)
    }

    static func unknownSaga(_ id: SagaID) -> SagaError {
        SagaError(.unknownSaga, "there is no saga \(id) in this log: it was never started here, or it is purged")
    }

    static func noAnswer(of step: String) -> SagaError {
        var error = SagaError(
            .undecodable,
            "the log has no answer of \(step): only earlier stages have one for certain"
        )
        error.unansweredStep = step
        return error
    }

    static func tooOld(_ id: SagaID) -> SagaError {
        SagaError(.tooOld, "the saga \(id) predates the last purge, so its outcome is unknown")
    }
}

extension SagaError: StorageErrorTranslation {
    package init(_ error: StorageError) {
        switch error.code {
        case .newerSchema: self.init(.newerSchema, error.message)
        case .invalidArgument: self.init(.invalidArgument, error.message)
        case .outcomeUnknown:
            self.init(.outcomeUnknown, "the database may have committed the change; retry the same request: \(error)")

        default:
            self.init(
                error.rejection != nil ? .storeRejected : .storeUnavailable,
                error.rejection ?? "the database has failed: \(error)"
            )
        }
    }
}
