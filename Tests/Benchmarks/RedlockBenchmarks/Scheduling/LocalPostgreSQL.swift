// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import FencedStorage
    import Foundation
    import PostgreSQLLauncher

    /// A private PostgreSQL server with the settings that it comes with: what is committed is on the disk.
    struct LocalPostgreSQL {
        let port: Int

        /// The role whose queries the server counts.
        private static let countedRole = "counted"

        /// Where it is, as libpq knows it.
        ///
        /// - Parameter isCounted: whether the server counts the queries.
        func connectionString(isCounted: Bool = false) -> String {
            let role = isCounted ? Self.countedRole : "redlock"
            return "host=127.0.0.1 port=\(port) user=\(role) dbname=postgres sslmode=disable"
        }

        /// Starts a server, runs the body with it, and ends and removes it.
        static func with(_ body: (LocalPostgreSQL) async throws -> Void) async throws {
            let process = try await PostgreSQLServer(settings: [
                "shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track=none",
            ])
            defer { process.stop() }
            let server = LocalPostgreSQL(port: process.port)
            try await server.createCountedRole()
            try await body(server)
        }

        private func createCountedRole() async throws {
            let database = try await PostgreSQLDatabase(connectionString())
            defer { database.shutdown() }
            try await database.write { transaction in
                try transaction.run("CREATE EXTENSION pg_stat_statements")
                try transaction.run("CREATE ROLE \(identifier: Self.countedRole) SUPERUSER LOGIN")
                try transaction.run("ALTER ROLE \(identifier: Self.countedRole) SET pg_stat_statements.track = 'top'")
            }
        }

        /// Has pgbench run the statements of a file again and again.
        ///
        /// - Returns: how often they were run.
        func runStatements(in file: URL, clients: Int, seconds: Int) async throws -> Int {
            guard let executable = ChildProcess.inPath("pgbench") else {
                throw BenchmarkError("there is no pgbench in PATH: install postgresql")
            }
            let output = try await ChildProcess(
                executable: executable,
                arguments: [
                    "--no-vacuum", "--protocol", "prepared", "--file", file.path, "--client", "\(clients)",
                    "--time", "\(seconds)", connectionString(),
                ]
            ).run().output
            // It says: number of transactions actually processed: 1234
            let line = output.split(separator: "\n").first { $0.contains("actually processed") }
            guard let count = line?.split(separator: " ").last.flatMap({ Int($0) }) else {
                throw BenchmarkError("pgbench did not say how many transactions there were: \(output)")
            }
            return count
        }

        /// How many queries the counted role has sent; the statements that begin and end transactions are not counted.
        func queryCount() async throws -> Int {
            let database = try await PostgreSQLDatabase(connectionString())
            defer { database.shutdown() }
            return try await database.read { transaction in
                try transaction.row(
                    """
                    SELECT coalesce(sum(calls), 0)::bigint AS calls FROM pg_stat_statements
                    WHERE userid = \(Self.countedRole)::regrole AND query !~ '^(BEGIN|SET|COMMIT|ROLLBACK)'
                    """
                )?.get("calls", as: Int.self) ?? 0
            }
        }
    }

#endif
