// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOHTTP1
import NIOPosix

/// One HTTP request to a process of a trial, on a connection of its own.
package struct TrialRequest: Sendable {
    package struct Answer: Sendable {
        package let status: Int
        package let body: String
        private let headers: HTTPHeaders

        fileprivate init(_ answer: NIOHTTPClientResponseFull) {
            status = Int(answer.head.status.code)
            headers = answer.head.headers
            body = answer.body.map { String(buffer: $0) } ?? ""
        }

        /// The values of all headers of that name.
        package func headers(_ name: String) -> [String] { headers[name] }
    }

    private let method: HTTPMethod
    private let path: String
    private let cookie: String?
    private let form: String
    private let host: String

    /// - Parameters:
    ///   - method: such as `POST`.
    ///   - cookie: as in the header `Cookie`; nil for none.
    ///   - form: the body, as a browser sends a form.
    package init(_ method: String, _ path: String, cookie: String? = nil, form: String = "", host: String = "localhost")
    {
        (self.form, self.host) = (form, host)
        (self.method, self.path, self.cookie) = (HTTPMethod(rawValue: method), path, cookie)
    }

    /// Sends it to the Unix socket that a process listens on, and waits for the answer, however long that takes.
    ///
    /// - Returns: nil if the process ended before it answered.
    /// - Throws: if no process listens, so that none has had the request.
    package func send(to socket: String) async throws -> Answer? {
        try await send(to: SocketAddress(unixDomainSocketPath: socket))
    }

    /// The same, to a port on the loopback.
    package func send(toPort port: Int) async throws -> Answer? {
        try await send(to: SocketAddress(ipAddress: "127.0.0.1", port: port))
    }

    private func send(to address: SocketAddress) async throws -> Answer? {
        let connection = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
            .connect(to: address) { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHTTPClientHandlers()
                    try pipeline.addHandler(NIOHTTPClientResponseAggregator(maxContentLength: 1 << 24))
                    return try NIOAsyncChannel<NIOHTTPClientResponseFull, HTTPClientRequestPart>(
                        wrappingChannelSynchronously: channel
                    )
                }
            }
        return try? await connection.executeThenClose { answers, requests in
            var headers: HTTPHeaders = ["Host": host, "Content-Length": "\(form.utf8.count)"]
            if let cookie { headers.add(name: "Cookie", value: cookie) }
            let head = HTTPRequestHead(version: .http1_1, method: method, uri: path, headers: headers)
            try await requests.write(contentsOf: [.head(head), .body(.byteBuffer(ByteBuffer(string: form))), .end(nil)])
            for try await answer in answers {
                return Answer(answer)
            }
            return nil
        }
    }
}
