// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import ArgumentParser
    import Foundation
    import Hummingbird
    import HummingbirdSessionManagement
    import LocalRedis
    import SessionManagement

    /// A service with sessions, in a process of its own, which wrk sends requests to.
    struct SessionServiceCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "session-service",
            abstract: "Serves until a command has measured it, and prints a line of JSON; the coordinator starts it.",
            shouldDisplay: false
        )

        @Option(help: "The directory of the Redis server with the sessions.")
        var store: String
        @Option(help: "What is asked for: none, read or count.")
        var path: String
        @Argument(
            parsing: .postTerminator,
            help: "The command that measures; the address and a file of cookies are put behind it."
        )
        var load: [String]

        func run() async throws {
            let store = try await SessionStore.redis(LocalRedisSet.load(directory: store)[0].url)
            let visitors = try await VisitorSessions(VisitorSessions.usualCount, with: SessionManager(store: store))
            let port = try PortChooser.reserveAny()
            let (starts, continuation) = AsyncStream.makeStream(of: Void.self)
            let service = Application(
                router: Self.router(visitors.manager),
                // More connections may come at once than there are by default.
                configuration: ApplicationConfiguration(address: .hostname("127.0.0.1", port: port), backlog: 2_048),
                onServerRunning: { _ in continuation.yield() }
            )
            let serving = Task {
                defer { continuation.finish() }
                try await service.run()
            }
            for await _ in starts {
                print(try await measure(port, visitors))
                // The service ends with this process.
                return
            }
            try await serving.value
        }

        /// - Returns: the line of JSON that the command has printed last.
        private func measure(_ port: Int, _ visitors: VisitorSessions) async throws -> String {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let cookies = folder.url("cookies")
            try visitors.cookies.joined(separator: "\n").write(to: cookies, atomically: true, encoding: .utf8)
            let process = ChildProcess(
                executable: URL(fileURLWithPath: load[0]),
                arguments: load.dropFirst() + ["http://127.0.0.1:\(port)/\(path)", cookies.path]
            )
            let viewsBefore = try await visitors.countViews()
            let line = String(try await process.run().output.split(separator: "\n").last ?? "")
            let measurement: SessionMeasurement = try process.measurement(in: line)
            let changes = try await visitors.countViews() - viewsBefore
            // The last requests may have been served, and not answered in time to be counted.
            guard path == "count" ? changes >= measurement.requests : changes == 0 else {
                throw BenchmarkError("\(measurement.requests) requests for /\(path) have made \(changes) changes")
            }
            return line
        }

        // MARK: Routes

        private struct Context: SharedSessionRequestContext {
            var coreContext: CoreRequestContextStorage
            var sessionOfRequest: Session?

            init(source: ApplicationRequestContextSource) {
                coreContext = CoreRequestContextStorage(source: source)
            }
        }

        private static func router(_ sessions: SessionManager) -> Router<Context> {
            let router = Router(context: Context.self)
            router.get("none") { _, _ in "1" }
            router.group().add(middleware: SharedSessionMiddleware(sessions, .readOnly))
                .get("read") { _, context in "\(try context.session[.views])" }
            router.group().add(middleware: SharedSessionMiddleware(sessions))
                .get("count") { _, context in
                    try context.session.update(.views) { views in
                        views += 1
                        return "\(views)"
                    }
                }
            return router
        }
    }

#endif
