// SPDX-License-Identifier: Apache-2.0
// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation

#if Hummingbird

    public import HTTPTypes
    public import Hummingbird
    import Logging
    import NIOEmbedded

    /// The routes of a service, which answer without a network.
    ///
    /// Hummingbird's own module for tests brings an HTTP client with it that takes longer to build than the service.
    public struct ServiceRoutes<Context: InitializableFromSource & RequestContext>: Sendable
    where Context.Source == ApplicationRequestContextSource {
        /// What a route answered.
        public struct Answer: Sendable {
            public let status: HTTPResponse.Status
            public var headers: HTTPFields = [:]
            public let body: String
        }

        private let responder: RouterResponder<Context>

        public init(_ router: Router<Context>) {
            responder = router.buildResponder()
        }

        /// Asks for a path.
        public func ask(
            _ method: HTTPRequest.Method,
            _ path: String,
            headers: HTTPFields = [:],
            body: String = ""
        ) async throws -> Answer {
            let head = HTTPRequest(
                method: method,
                scheme: "http",
                authority: "localhost",
                path: path,
                headerFields: headers
            )
            // As that of a server, it can be read once.
            let once = AsyncStream { continuation in
                continuation.yield(ByteBuffer(string: body))
                continuation.finish()
            }
            let source = ApplicationRequestContextSource(
                channel: NIOAsyncTestingChannel(),
                logger: Logger(label: "routes")
            )
            let response: Response
            do {
                response = try await responder.respond(
                    to: Request(head: head, body: RequestBody(asyncSequence: once)),
                    context: Context(source: source)
                )
            } catch {
                // As a server does with an error that has no answer of its own.
                return Answer(status: .internalServerError, body: "")
            }
            let body = CollectedBody()
            try await response.body.write(body)
            return Answer(status: response.status, headers: response.headers, body: await body.text)
        }
    }

    private actor CollectedBody: ResponseBodyWriter {
        private(set) var text = ""

        func write(_ buffer: ByteBuffer) async throws { text += String(buffer: buffer) }

        func finish(_ trailingHeaders: HTTPFields?) async throws {}
    }

#endif
