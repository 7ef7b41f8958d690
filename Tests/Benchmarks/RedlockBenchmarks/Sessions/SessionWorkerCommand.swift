// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import ArgumentParser
    import Foundation
    import LocalRedis

    /// Measures requests with sessions, in a process that does nothing else.
    struct SessionWorkerCommand: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "session-worker",
            abstract: "Measures once and prints a line of JSON; the coordinator starts it.",
            shouldDisplay: false
        )

        @Option(help: "The directory of the lock nodes.")
        var nodes: String
        @Option(help: "The directory of the Redis server with the sessions.")
        var store: String
        @Option(help: "What the requests do with their sessions.")
        var subject: SessionRow.Subject
        @Option(help: "How many requests are under way at a time.")
        var concurrency: Int
        @Option(help: "For how long it measures.")
        var seconds: Double

        func run() async throws {
            let store = try LocalRedisSet.load(directory: store)[0]
            let measurement: SessionMeasurement
            if subject == .exclusive {
                measurement = try await HandOverWorkload(
                    nodes: LocalRedisSet.load(directory: nodes),
                    store: store,
                    concurrency: concurrency,
                    seconds: seconds
                ).measure()
            } else {
                measurement = try await RequestWorkload(
                    store: store,
                    subject: subject,
                    concurrency: concurrency,
                    seconds: seconds
                ).measure()
            }
            print(String(decoding: try JSONEncoder().encode(measurement), as: UTF8.self))
        }
    }

    extension SessionRow.Subject: ExpressibleByArgument {}

#endif
