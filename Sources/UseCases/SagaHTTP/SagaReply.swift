// SPDX-License-Identifier: Apache-2.0

#if Hummingbird || AsyncHTTPClient

    import MicroservicesCoordination
    import Redlock

    /// A participant's HTTP response to a saga call.
    ///
    /// The `Saga-Result` header determines the outcome, because a status alone may come from a proxy.
    struct SagaReply {
        let status: Int
        /// The value of the `Saga-Result` header.
        let result: String?
        /// The step's result as JSON, or the reason for a failure as plain text.
        let body: String
        var retryAfterMilliseconds: Int64?
        var hasMarks: Bool = false
        var event: String?

        /// Whether this is an empty 200 or 201, which a proxy may have sent; 202 is excluded, as it promises no result.
        var isAmbiguousSuccess: Bool {
            result == nil && [200, 201].contains(status) && body.allSatisfy(\.isWhitespace)
        }

        static let refused = "refused"
        static let postponed = "postponed"
        static let failed: String = "failed"
    }

    /// A permanent error of a participant.
    private struct PermanentFailure: RetryableError, CustomStringConvertible {
        let description: String

        var isTransient: Bool { false }
    }

    extension SagaReply {
        init(_ outcome: BarrierOutcome) {
            self.init(
                status: 200,
                result: outcome.kind.rawValue,
                body: outcome.answer.json,
                hasMarks: outcome.hasMarks == true
            )
        }

        /// Creates the response for a `SagaFailure`, a `SagaError` or a permanent error; nil for any other error.
        init?(_ error: any Error) {
            switch error {
            case SagaFailure.abort(let reason): self.init(status: 422, result: Self.refused, body: reason)
            case SagaFailure.retry(let pause, let reason):
                self.init(
                    status: 503,
                    result: Self.postponed,
                    body: reason,
                    retryAfterMilliseconds: pause?.milliseconds
                )
            case let error as SagaError where error.code != .storeRejected || !error.isPermanent:
                let status =
                    switch error.code {
                    case .invalidArgument, .undecodable: 400
                    case .blockedByCompensation, .staleCoordinator, .markLost: 409
                    case .tooOld: 410
                    case .tooLarge: 413
                    case .storeUnavailable, .outcomeUnknown, .unanswered: 503
                    default: 500
                    }
                self.init(status: status, result: error.code.rawValue, body: error.message, event: error.event)
            case let error as any RetryableError where error.isPermanent:
                self.init(status: 422, result: Self.failed, body: "\(error)")
            default: return nil
            }
        }

        /// Returns the outcome of the participant's barrier, or throws its error.
        func outcome(from participant: String) throws -> BarrierOutcome {
            let isBodyEmpty: Bool = body.allSatisfy(\.isWhitespace)
            func failure(_ code: SagaError.Code, _ message: String) -> SagaError {
                var error: SagaError = SagaError(code, message, event: event)
                error.retryAfter = retryAfterMilliseconds.map { .milliseconds($0) }
                return error
            }
            if let kind = result.flatMap(BarrierOutcome.Kind.init) {
                return try BarrierOutcome(kind, isBodyEmpty ? .empty : SagaAnswer(json: body), hasMarks: hasMarks)
            }
            if let code = result.flatMap(SagaError.Code.init) { throw failure(code, body) }
            switch result {
            case Self.refused:
                SagaFailure.barrierRefusalFlag.get()?.set()
                throw SagaFailure.abort(reason: body)
            case Self.postponed:
                throw SagaFailure.retry(after: retryAfterMilliseconds.map { .milliseconds($0) }, reason: body)
            case Self.failed: throw PermanentFailure(description: body)
            case nil where status == 204: return BarrierOutcome(.performed)
            case nil where (200..<300).contains(status):
                throw SagaError(
                    .barrierMissing,
                    "\(participant) has answered \(status) without the header Saga-Result, which proves neither an effect nor that a repeat is safe: "
                        + "check the URL and any proxy; the route must return the outcome of a barrier"
                )
            // The message omits the body, because an error page may echo the request's headers.
            default: throw failure(.unanswered, "\(participant) has answered with the status \(status)")
            }
        }
    }

#endif
