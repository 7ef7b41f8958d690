// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    import HTTPTypes
    public import Hummingbird
    import Logging
    import Redlock

    /// Middleware that turns the errors of locks, stores and modules into responses.
    ///
    /// | Cause | Response |
    /// | --- | --- |
    /// | a lock is held, or transactions conflict | 409 Conflict with `Retry-After` |
    /// | a stale token, too little stock, or a reused key | 409 Conflict |
    /// | the client's queue is full, or a pool has no free unit | 429 Too Many Requests with `Retry-After` |
    /// | the lock servers or a store are down | 503 Service Unavailable with `Retry-After` |
    /// | a lost lease, an unknown commit, or a wait that a shutdown ended | 503 Service Unavailable; the work may be partly done |
    ///
    /// It logs the other errors of this package, such as a wrong password, and rethrows them. A response names no
    /// server, lock or holder.
    public struct RedlockErrorMiddleware<Context: RequestContext>: RouterMiddleware {
        /// Creates the middleware.
        public init() {}

        /// Runs the handler.
        ///
        /// - Throws: `HTTPError` for the errors of the table, and all others unchanged.
        public func handle(
            _ request: Request,
            context: Context,
            next: (Request, Context) async throws -> Response
        ) async throws -> Response {
            do {
                return try await next(request, context)
            } catch {
                throw responseError(for: error, logger: context.logger)
            }
        }
    }

    /// Logs an error of this package, and returns its `HTTPError`; returns an error without one unchanged.
    func responseError(for error: any Error, logger: Logger) -> any Error {
        // A graceful shutdown ends waits and bodies with this error.
        if error is CancellationError { return HTTPError(.interrupted) }
        guard let ours = error as? any ClassifiedError else { return error }
        let level: Logger.Level =
            switch ours.failureKind {
            case .busy, .conflict: .debug
            case .overloaded, .unavailable, .interrupted: .warning
            case nil: .error
            }
        logger.log(level: level, "a request has failed", metadata: ["reason": "\(error)"])
        return ours.failureKind.map { HTTPError($0) } ?? error
    }

    extension HTTPError {
        init(_ kind: FailureKind) {
            let (status, message): (HTTPResponse.Status, String) =
                switch kind {
                case .busy: (.conflict, "another request is using this resource: try again in a moment")
                case .conflict: (.conflict, "the request conflicts with the current data")
                case .overloaded: (.tooManyRequests, "there are too many requests: try again in a moment")
                case .unavailable: (.serviceUnavailable, "try again in a moment")
                case .interrupted: (.serviceUnavailable, "the outcome is unknown: retry if that is safe")
                }
            let isRetryable: Bool = kind != .conflict && kind != .interrupted
            self.init(status, headers: isRetryable ? [.retryAfter: "1"] : [:], message: message)
        }
    }
#endif
