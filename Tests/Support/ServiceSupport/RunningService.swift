// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    public import Hummingbird
    import Logging
    import NIOCore

    /// Runs the body while routes are served on a free port of this machine; it is given their URL.
    public func withService<Value>(
        _ router: Router<BasicRequestContext>,
        _ body: (_ url: String) async throws -> Value
    ) async throws -> Value {
        let (ports, report) = AsyncThrowingStream.makeStream(of: Int?.self)
        let application = Application(
            router: router,
            configuration: .init(address: .hostname("127.0.0.1", port: 0)),
            onServerRunning: { report.yield($0.localAddress?.port) },
            logger: Logger(label: "service") { _ in SwiftLogNoOpLogHandler() }
        )
        let server = Task { do { try await application.run() } catch { report.finish(throwing: error) } }
        defer { server.cancel() }
        for try await case let port? in ports { return try await body("http://127.0.0.1:\(port)") }
        throw CancellationError()
    }

#endif
