// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// An error from starting or changing a saga, or from one of its calls.
public struct SagaError: CodedError, Hashable {
    /// The kinds of saga errors.
    @nonexhaustive public enum Code: String, ErrorCode {
        /// The ID, key or event was already used with other data; repeat the original, or use a new ID or key.
        case repeatedWithOtherInput
        /// The saga was never started in this log, or was purged; check the ID and the database.
        case unknownSaga
        /// The log has this version with a different plan; give the changed definition a new version.
        case unknownVersion
        /// A migration found a reached step removed, moved or changed; run the old version, and retry the saga.
        case stepRemoved
        /// The step to retry or resolve is not stuck; check the saga's status.
        case notStuck
        /// A retry could repeat the pivot's effect; check the participant, then resolve the step or retry it by name.
        case unrepeatable
        /// The action arrived after its compensation and did not run; return the error to the coordinator.
        case blockedByCompensation
        /// The barrier has seen a newer fencing token, and did not run the call; the newer coordinator continues.
        ///
        /// If a current coordinator keeps receiving this, a token was forged. Block its sender, and delete the shard's
        /// row from `saga_barrier_shards`.
        case staleCoordinator
        /// The saga predates the last purge, so a repeat is undetectable; check the data, and resolve any stuck step.
        case tooOld
        /// The ID's timestamp is too far ahead of the log's clock; synchronize the clocks.
        case clocksApart
        /// The participant responded without a barrier; resolve the step if it took effect, or fix the route and retry.
        case barrierMissing
        /// A Redis script failed and may have written partially; check the data, and resolve the step.
        case partialEffect
        /// An input, result or payload is missing or has the wrong type.
        ///
        /// Fix the code and retry, or signal a corrected payload. If the bad result is stored, resolve the step.
        case undecodable
        /// An input or result exceeds ``SagaAnswer/maximumByteCount``; pass a reference to the data instead.
        case tooLarge
        /// A call timed out or had an inconclusive response, and may have taken effect; the coordinator handles it.
        case unanswered
        /// A newer version of this package created the tables; upgrade this process.
        case newerSchema
        /// The database is unavailable; retry later.
        case storeUnavailable
        /// The database did not respond and may have committed the change; repeat the same request.
        case outcomeUnknown
        /// An argument is invalid; correct it as the message describes.
        case invalidArgument
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        case storeRejected
        /// The saga has reached its pivot or completed, so it cannot be cancelled; wait for its result.
        case notCancellable
        /// The event arrived after its timeout, or after the saga was aborted or ended; check the saga's status.
        case notWaiting
        /// A mark expired before it was held, and another saga has marked the resource since.
        ///
        /// The saga is compensated. From its pivot on, it is stuck instead: check the resource, and resolve the step.
        case markLost
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { [.storeUnavailable, .outcomeUnknown, .unanswered].contains(code) }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool {
        switch code {
        case .repeatedWithOtherInput, .notCancellable, .notWaiting, .invalidArgument, .undecodable, .tooLarge, .tooOld:
            true
        default: isCausedByData
        }
    }

    /// Whether the store has rejected the request's data, as opposed to needing an operator.
    private var isCausedByData: Bool = false
    /// A description of the failure and its remedy.
    public let message: String
    /// The event or step whose payload or result is unusable, for `undecodable` and `invalidArgument`.
    public let event: String?
    /// The step whose result is missing from the log, if that caused the error.
    var unansweredStep: String?
    /// The delay that the participant has requested before the next attempt.
    package var retryAfter: Duration?

    /// The error's message.
    public var description: String { message }

    /// Creates an error, for a custom transport that returns a barrier's errors to the coordinator.
    public init(_ code: Code, _ message: String, event: String? = nil) {
        self.code = code
        self.message = message
        self.event = event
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
                error.rejectionMessage != nil ? .storeRejected : .storeUnavailable,
                error.rejectionMessage ?? "the database has failed: \(error)"
            )
            isCausedByData = error.isPermanent
        }
    }
}

extension SagaError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .repeatedWithOtherInput, .notCancellable, .notWaiting: .conflict
        case .outcomeUnknown, .unanswered: .interrupted
        default: isTransient ? .unavailable : nil
        }
    }
}
