// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import HTTPTypes
    public import Hummingbird
    public import MicroservicesCoordination
    import NIOCore
    import Tracing

    /// Middleware that admits only saga calls to a participant's routes, and turns barrier errors into responses.
    ///
    /// ```swift
    /// router.group("payments").add(middleware: SagaMiddleware()).post("charge") { request, context in
    ///     let order = try await request.decode(as: Order.self, context: context)
    ///     return try await barrier.run(request.sagaCall) { transaction in … }
    /// }
    /// ```
    ///
    /// Each route must call the barrier itself and return its outcome, and runs in the saga's trace. The headers do not
    /// authenticate the caller, so put your authentication before this middleware.
    public struct SagaMiddleware<Context: RequestContext>: RouterMiddleware {
        private struct Headers: Extractor {
            func extract(key: String, from headers: HTTPFields) -> String? {
                HTTPField.Name(key).flatMap { headers[$0] }
            }
        }

        /// Creates the middleware.
        public init() {}

        /// Forwards a request that has valid saga headers, and responds to any other with status 400.
        ///
        /// - Throws: The route's errors, except `SagaFailure`, `SagaError` and permanent errors, which become responses.
        public func handle(
            _ request: Request,
            context: Context,
            next: (Request, Context) async throws -> Response
        ) async throws -> Response {
            do {
                let call = try request.sagaCall
                return try await withSpan("redlock.saga.participant", context: trace(of: request), ofKind: .server) {
                    span in
                    span.attributes["redlock.saga.id"] = call.saga.description
                    span.attributes["redlock.saga.step"] = call.step
                    return try await next(request, context)
                }
            } catch {
                guard let reply = SagaReply(error) else { throw error }
                return reply.response(of: "text/plain")
            }
        }

        private func trace(of request: Request) -> ServiceContext {
            var trace = ServiceContext.current ?? .topLevel
            InstrumentationSystem.instrument.extract(request.headers, into: &trace, using: Headers())
            return trace
        }
    }

    extension Request {
        /// The saga call parsed from the request's headers.
        ///
        /// - Throws: `SagaError` with `invalidArgument`, which names the header that is missing or wrong.
        public var sagaCall: SagaCall {
            get throws(SagaError) { try SagaCall { headers[values: $0.fieldName] } }
        }
    }

    extension BarrierOutcome: ResponseGenerator {
        /// Returns a 200 response with the kind in the `Saga-Result` header and the step's result as the body.
        public func response(from request: Request, context: some RequestContext) -> Response {
            SagaReply(self).response(of: "application/json")
        }
    }

    extension SagaReply {
        fileprivate func response(of contentType: String) -> Response {
            var headers: HTTPFields = [.contentType: "\(contentType); charset=utf-8"]
            headers[SagaHeader.result.fieldName] = result
            headers[SagaHeader.marks.fieldName] = hasMarks ? "true" : nil
            headers[SagaHeader.event.fieldName] = event
            headers[SagaHeader.retryAfter.fieldName] = retryAfterMilliseconds.map { "\($0)" }
            return Response(
                status: .init(code: status),
                headers: headers,
                body: ResponseBody(byteBuffer: ByteBuffer(string: body))
            )
        }
    }

    extension SagaHeader {
        fileprivate var fieldName: HTTPField.Name { HTTPField.Name(rawValue).unsafelyUnwrapped }
    }

#endif
