// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    import FoundationSubset
    import HTTPTypes
    public import Hummingbird
    import NIOCore
    public import RedlockSupport

    /// Refuses requests of stale holders: their `Fencing-Token` is lower than a token that has written.
    ///
    /// ```swift
    /// struct Context: FencedRequestContext {
    ///     var coreContext: CoreRequestContextStorage
    ///     var fencedGrant: ReceivedGrant?
    ///     …
    /// }
    ///
    /// router.group("orders")
    ///     .add(middleware: FencingTokenMiddleware(store) { _, context in
    ///         "orders/\(context.parameters.get("id") ?? "")"
    ///     })
    ///     .put(":id") { request, context in
    ///         try await store.write(context.requireFencedGrant()) { db in … }
    ///         return HTTPResponse.Status.noContent
    ///     }
    /// ```
    ///
    /// The store decides, in one step with the write: the handler writes under the grant of its context. Before that,
    /// the middleware only saves work that would be refused; afterwards, it tells the caller of the refusal:
    ///
    /// | the request | the answer |
    /// | --- | --- |
    /// | has no `Fencing-Token` | 428 Precondition Required |
    /// | has several, or a value that is no number above 0 | 400 Bad Request |
    /// | is stale, before the handler ran or in its write | 409 Conflict, with both tokens |
    ///
    /// Callers set the header from their lease, see `setFencingToken(of:)` of `HTTPFields`. It is no secret and no
    /// proof: any client that may call the service can invent a token, and lock all others out with a high one.
    public struct FencingTokenMiddleware<Context: FencedRequestContext>: RouterMiddleware {
        private let store: any FencedStore
        private let resource: @Sendable (Request, Context) throws -> String

        /// A middleware in front of handlers that write to a store.
        ///
        /// - Parameters:
        ///   - store: where the handlers write.
        ///   - resource: the name that callers lock for a request; which slot of it, the request says itself.
        public init(
            _ store: any FencedStore,
            resource: @escaping @Sendable (Request, Context) throws -> String
        ) {
            self.store = store
            self.resource = resource
        }

        /// Judges the token of a request, and hands it on with its grant.
        ///
        /// - Throws: what the handler throws, but for a `StaleGrantError`, which becomes an answer.
        public func handle(
            _ request: Request,
            context: Context,
            next: (Request, Context) async throws -> Response
        ) async throws -> Response {
            let values = request.headers[values: .fencingToken]
            guard let value = values.first else {
                throw HTTPError(.preconditionRequired, message: "the request needs a header Fencing-Token")
            }
            guard values.count == 1, let header = FencingTokenHeader(value) else {
                throw HTTPError(
                    .badRequest,
                    message: "the header Fencing-Token must be one number above 0, of a slot with ;slot= and its number"
                )
            }
            let token = header.token
            let grant = ReceivedGrant(FencedResource(try resource(request, context), slot: header.slot), token)
            do {
                if let highest = try await store.highestToken(of: grant.resource), highest > token {
                    throw StaleGrantError(resource: grant.resource, token: token, highestToken: highest)
                }
                var context = context
                context.fencedGrant = grant
                return try await next(request, context)
            } catch let error as StaleGrantError {
                return try Self.refusal(error)
            }
        }

        private static func refusal(_ error: StaleGrantError) throws -> Response {
            let body = StaleRequest(
                error: "stale fencing token",
                message: error.description,
                resource: error.resource.name,
                slot: error.resource.slot,
                token: error.token.rawValue,
                highestToken: error.highestToken.rawValue
            )
            let bytes = try JSONEncoder().encode(body)
            return Response(
                status: .conflict,
                headers: [.contentType: "application/json; charset=utf-8"],
                body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes))
            )
        }

        private struct StaleRequest: Encodable {
            let error: String
            let message: String
            let resource: String
            let slot: Int?
            let token: Int64
            let highestToken: Int64
        }
    }

    /// A context that carries the grant of a request from the middleware to the handler.
    public protocol FencedRequestContext: RequestContext {
        /// The grant that the request is made under; nil where no ``FencingTokenMiddleware`` has judged it.
        var fencedGrant: ReceivedGrant? { get set }
    }

    extension FencedRequestContext {
        /// The grant that the request is made under.
        ///
        /// - Throws: `HTTPError` with 500 if the route has no ``FencingTokenMiddleware``.
        public func requireFencedGrant() throws -> ReceivedGrant {
            guard let fencedGrant else {
                throw HTTPError(.internalServerError, message: "this route has no middleware that reads fencing tokens")
            }
            return fencedGrant
        }
    }

#endif
