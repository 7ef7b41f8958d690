// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import ArgumentParser
    import FencedStorage
    import LocalRedis
    import TaskScheduling

    /// The private server that has the ledger of a measurement.
    enum LedgerServer {
        case postgreSQL(LocalPostgreSQL)
        case redis(LocalRedisSet)

        /// Opens the ledger.
        ///
        /// - Parameters:
        ///   - connectionCount: how many transactions there can be at a time, where a connection has one.
        ///   - isCounted: whether its queries are to be counted.
        func ledger(connectionCount: Int, isCounted: Bool) async throws -> ScheduleLedger {
            switch self {
            case .postgreSQL(let server):
                var configuration = PostgreSQLDatabase.Configuration()
                configuration.maximumConnections = connectionCount
                let connection = server.connectionString(isCounted: isCounted)
                return try await .sql(PostgreSQLDatabase(connection, configuration: configuration))
            case .redis(let servers): return try await .redis(servers[0].url)
            }
        }

        /// How many queries or commands the server was sent while the body ran.
        func queries(while body: () async throws -> Void) async throws -> Double {
            switch self {
            case .postgreSQL(let server):
                let before = try await server.queryCount()
                try await body()
                return Double(try await server.queryCount() - before)
            case .redis(let servers):
                let before = try await ServerCounters.read(from: servers[0])
                try await body()
                let after = try await ServerCounters.read(from: servers[0])
                // What else is called, scripts call. Reading the counters is one call.
                return Double(Self.sent(after) - Self.sent(before) - 1)
            }
        }

        /// How many commands a server of Redis was sent by a ledger, and by those that read its counters.
        private static func sent(_ counters: ServerCounters) -> Int {
            ["eval", "evalsha", "hkeys", "info", "ping"].map { counters.calls[$0] ?? 0 }.reduce(0, +)
        }
    }

    extension LedgerServer: ExpressibleByArgument {
        /// A port of PostgreSQL, or the directory of a set of Redis servers.
        init?(argument: String) {
            if let port = Int(argument) {
                self = .postgreSQL(LocalPostgreSQL(port: port))
            } else if let servers = try? LocalRedisSet.load(directory: argument) {
                self = .redis(servers)
            } else {
                return nil
            }
        }

        /// What another process finds the server by.
        var argument: String {
            switch self {
            case .postgreSQL(let server): "\(server.port)"
            case .redis(let servers): servers.directory
            }
        }

        /// What other programs find the server by.
        var address: String {
            switch self {
            case .postgreSQL(let server): server.connectionString()
            case .redis(let servers): servers[0].url
            }
        }
    }

#endif
