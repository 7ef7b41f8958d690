// SPDX-License-Identifier: Apache-2.0

#if Hummingbird

    import Foundation
    import LocalRedis

    /// Three lock nodes and a Redis server with the sessions, and the processes that measure on them.
    struct SessionServers {
        private let nodes: BenchmarkServers
        private let store: LocalRedisSet
        /// The script that measures other programs; nil to leave them out.
        private let peers: String?
        private let loadGenerator: LoadGenerator

        /// Runs the body with new servers, and removes them afterwards.
        static func with(peers: String?, _ body: (SessionServers) async throws -> Void) async throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let loadGenerator = try LoadGenerator(in: folder)
            var options = LocalRedisOptions(persistence: .appendOnlyAlways)
            // What Redis does by default, and stores of sessions as a rule.
            options.extraConfiguration = ["appendfsync everysec"]
            try await BenchmarkServers.with(nodes: 3, isDurable: false) { nodes in
                try await withLocalRedis(nodes: 1, options: options) { store in
                    try await body(
                        SessionServers(nodes: nodes, store: store, peers: peers, loadGenerator: loadGenerator)
                    )
                }
            }
        }

        /// Measures a row once more, or notes why that cannot be.
        func measure(_ row: inout SessionRow, seconds: Double) async throws {
            do {
                let process = try process(for: row, seconds: seconds)
                let output = try await process.run().output
                if let missing = try? JSONDecoder().decode([String: String].self, from: Data(output.utf8))["missing"] {
                    throw Obstacle(reason: "\(missing) is not installed")
                }
                row.rounds.append(try process.measurement(in: output))
            } catch let obstacle as Obstacle {
                row.obstacle = obstacle.reason
            }
        }

        /// The process that measures a row, and prints a line of JSON.
        private func process(for row: SessionRow, seconds: Double) throws -> ChildProcess {
            let size = ["--concurrency", "\(row.concurrency)", "--seconds", "\(seconds)"]
            let load = { ["--"] + (try loadGenerator.command(connections: row.concurrency, seconds: seconds)) }
            switch (row.workload, row.subject.peer) {
            case (.http, nil):
                return try ownProcess(
                    ["session-service", "--path", row.subject.path, "--store", store.directory] + load()
                )
            case (.http, let peer?):
                // So many that two requests at a time are hardly of one session.
                return try peerProcess([peer, "--sessions", "\(2 * row.concurrency)", store[0].url] + load())
            case (_, nil):
                let servers = ["--nodes", nodes.redis.directory, "--store", store.directory]
                return try ownProcess(["session-worker", "--subject", row.subject.rawValue] + servers + size)
            case (_, let peer?):
                return try peerProcess([peer] + size + [store[0].url])
            }
        }

        private func ownProcess(_ arguments: [String]) throws -> ChildProcess {
            ChildProcess(executable: try ChildProcess.beside("RedlockBenchmarks"), arguments: arguments)
        }

        private func peerProcess(_ arguments: [String]) throws -> ChildProcess {
            guard let peers else { throw Obstacle(reason: "--peers does not say by which script") }
            return ChildProcess(executable: URL(fileURLWithPath: peers), arguments: arguments)
        }
    }

    /// Why something cannot be measured here, though all else can.
    struct Obstacle: Error {
        let reason: String
    }

    extension SessionRow.Subject {
        /// The route that has the handler.
        fileprivate var path: String {
            switch self {
            case .noSession: "none"
            case .readOnly: "read"
            default: "count"
            }
        }
    }

#endif
