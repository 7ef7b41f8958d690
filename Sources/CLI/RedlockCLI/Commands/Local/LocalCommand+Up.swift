// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import CommandSupport
import Foundation
import LocalRedis
import Redlock

extension LocalCommand {
    struct Up: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start the servers and print REDLOCK_REDIS.",
            discussion: """
                Prints a shell command on standard output:
                  eval "$(redlock local up)"

                Repeating it prints the same line. Stopped servers restart with their data. New servers are enrolled as \
                by `redlock init --new`, so locks work immediately.
                """
        )

        @Option(help: ArgumentHelp("How many servers, 1 to 99 (default: 5).", valueName: "count"))
        var nodes: Int?

        @Option(
            help: ArgumentHelp(
                "independent (default); sentinel: a primary, replicas and three Sentinels; cluster: shards with a replica each, and a partition on each. --nodes then counts servers or shards, 3 by default.",
                valueName: "kind"
            ),
            transform: { text in
                guard let topology = LocalRedisTopology(rawValue: text) else {
                    throw ValidationError("use independent, sentinel or cluster")
                }
                return topology
            }
        )
        var topology: LocalRedisTopology?

        @Option(
            help: ArgumentHelp(
                "The first of the consecutive ports (default: 7101); where one is taken, any free port is used.",
                valueName: "port"
            )
        )
        var basePort: Int?

        @Option(
            help: ArgumentHelp(
                "The server program, as a path or a name in PATH: Redis, Valkey, KeyDB (default: redis-server).",
                valueName: "path"
            )
        )
        var server: String?

        @Flag(
            name: .customLong("no-persistence"),
            help:
                "Disable persistence. By default every write is synced to disk."
        )
        var isWithoutPersistence = false

        @OptionGroup var set: ServerSetOptions

        private static let defaultNodeCount = 5
        private static let defaultBasePort = 7101

        func validate() throws {
            let count = nodes ?? Self.defaultNodeCount
            guard (1...99).contains(count) else {
                throw ValidationError("--nodes \(count) is out of range; it must be 1 to 99.")
            }
            let port = basePort ?? Self.defaultBasePort
            guard port > 0, port <= 65_536 - count else {
                throw ValidationError("--base-port \(port) leaves no room for \(count) ports; it must be 1 to 65535.")
            }
            if server?.isEmpty == true { throw ValidationError("--server is empty; name a program.") }
        }

        func run() async throws {
            try await LocalCommand.reportingErrors {
                try await LocalCommand.cancelledBySignals {
                    try await bringUp()
                }
            }
        }

        private func bringUp() async throws {
            let lock = try await LocalSetLock(path: set.path)
            defer { withExtendedLifetime(lock) {} }
            if LocalRedisSet.exists(in: set.path) { try await reuseExisting() } else { try await startNew() }
        }

        /// Prints the `export` line for the servers.
        ///
        /// If this fails, the caller stops the servers that it started, because the user would not learn their
        /// addresses.
        private func printExportLine(_ servers: LocalRedisSet) throws {
            let list: String = servers.urls.joined(separator: ",")
            try LocalCommand.writeResult(
                "export REDLOCK_REDIS=" + (servers.topology == .independent ? list : "'\(list)'")
            )
        }

        private func startNew() async throws {
            var options = LocalRedisOptions(persistence: isWithoutPersistence ? .off : .appendOnlyAlways)
            options.lifetime = .detached
            if let program { options.executable = program }
            options.directory = set.path
            options.ports = .preferred(startingAt: basePort ?? Self.defaultBasePort)
            options.topology = topology ?? .independent
            let servers = try await LocalRedisSet.start(
                nodes: nodes ?? (options.topology == .independent ? Self.defaultNodeCount : 3),
                options: options
            )
            do {
                try await enrol(servers)
                try Task.checkCancellation()
                try printExportLine(servers)
            } catch {
                try await servers.remove()
                throw error
            }
            LocalCommand.printMessage("started \(servers.servers.count.counting("server")) in \(set.path)")
        }

        private func reuseExisting() async throws {
            let existing = try set.load()
            try requireMatchingOptions(to: existing)
            let dead = existing.servers.filter { $0.state == .dead }
            if dead.count == existing.servers.count { return try await restartAll(existing) }
            try printExportLine(existing)
            LocalCommand.printMessage("the servers in \(set.path) were already started")
            reportServers(of: dead, "dead", remedy: "restart", in: existing)
            reportServers(of: existing.servers.filter { $0.state == .paused }, "paused", remedy: "resume", in: existing)
        }

        private func restartAll(_ existing: LocalRedisSet) async throws {
            try await existing.startAll()
            do {
                // Persistent servers keep their node records and votes. The others are enrolled as new: on test
                // servers, protecting locks from before the restart is not worth a quarantine.
                if existing.persistence == .off { try await enrol(existing) }
                try printExportLine(existing)
            } catch {
                await existing.stop()
                throw error
            }
            LocalCommand.printMessage("started \(existing.servers.count.counting("server")) in \(set.path) again")
        }

        /// Enrols new servers so that they can vote immediately.
        ///
        /// Other failures only cause a warning, because the servers still become usable after the quarantine.
        ///
        /// - Throws: `CancellationError`.
        private func enrol(_ servers: LocalRedisSet) async throws {
            do {
                var configuration: RedlockConfiguration = RedlockConfiguration()
                if servers.topology == .cluster { configuration.partitions = servers.servers.count / 2 }
                try await RedlockClient.enrolNewSet(nodes: servers.urls, configuration: configuration)
            } catch let error as CancellationError {
                throw error
            } catch {
                LocalCommand.printMessage("warning: locks do not work at once: \(error)")
            }
        }

        private func reportServers(
            of servers: [LocalRedisServer],
            _ what: String,
            remedy: String,
            in set: LocalRedisSet
        ) {
            guard !servers.isEmpty else { return }
            let numbers = servers.map { String($0.number) }.joined(separator: " ")
            let directory = self.set.directory.map { " --directory \($0)" } ?? ""
            LocalCommand.printMessage(
                "\(servers.count) of \(set.servers.count) servers are \(what): redlock local \(remedy) \(numbers)\(directory)"
            )
        }

        /// The value of `--server`, with a path made absolute so that it works from any directory.
        private var program: String? {
            server.map { $0.utf8.contains(UInt8(ascii: "/")) ? URL(fileURLWithPath: $0).standardizedFileURL.path : $0 }
        }

        private func requireMatchingOptions(to existing: LocalRedisSet) throws {
            let advice = "; run 'redlock local down' first, or use another --directory"
            let count = existing.servers.count
            if let topology, topology != existing.topology {
                throw Failure("--topology \(topology.rawValue) does not fit the set in \(set.path)\(advice)")
            }
            if let nodes, existing.topology.serverCount(for: nodes) != count {
                throw Failure("--nodes \(nodes) does not fit the set of \(count) in \(set.path)\(advice)")
            }
            if let basePort, basePort != existing[0].port {
                throw Failure(
                    "--base-port \(basePort) does not fit the set at port \(existing[0].port) in \(set.path)\(advice)"
                )
            }
            if let program, program != existing.executable {
                throw Failure(
                    "--server \(program) does not fit the set in \(set.path), whose servers are \(existing.executable)"
                        + advice
                )
            }
            if isWithoutPersistence && existing.persistence != .off {
                throw Failure("--no-persistence does not fit the set in \(set.path), which keeps its data\(advice)")
            }
        }
    }
}
