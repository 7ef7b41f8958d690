// SPDX-License-Identifier: Apache-2.0

#if Hummingbird || AsyncHTTPClient

    import MicroservicesCoordination
    import Redlock

    /// The answer of a participant, as it goes over HTTP.
    ///
    /// The header decides: a status alone may be that of a proxy.
    struct SagaReply {
        let status: Int
        /// The header `Saga-Result`.
        let result: String?
        /// The answer as JSON, or the reason as plain text.
        let body: String
        var retryAfterMilliseconds: Int64?
        var hasMarks: Bool = false
        var event: String?

        /// Whether this is an empty success that a proxy may have sent; not 202, which promises no result.
        var isUnproven: Bool { result == nil && [200, 201].contains(status) && body.allSatisfy(\.isWhitespace) }

        static let (refused, postponed) = ("refused", "postponed")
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

        /// Nil for an error that is not of a saga.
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
            case let error as SagaError:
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
            default: return nil
            }
        }

        /// Returns or throws what the barrier of the participant has returned or thrown.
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
                SagaFailure.barrierRefusal.get()?.set()
                throw SagaFailure.abort(reason: body)
            case Self.postponed:
                throw SagaFailure.retry(after: retryAfterMilliseconds.map { .milliseconds($0) }, reason: body)
            case nil where status == 204: return BarrierOutcome(.performed)
            case nil where (200..<300).contains(status):
                throw SagaError(
                    .barrierMissing,
                    "\(participant) has answered \(status) without the header Saga-Result, which proves neither an effect nor that a repeat is safe: "
                        + "check the URL and any proxy; the route must return the outcome of a barrier"
                )
            // Without the body: an error page may repeat the headers of the request.
            default: throw failure(.unanswered, "\(participant) has answered with the status \(status)")
            }
        }
    }

#endif
