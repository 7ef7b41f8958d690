// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import FencedStorage
    import Foundation
    import LocalRedis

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
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let server = LocalPostgreSQL(port: try PortChooser.reserveAny())
            let process = Process()
            // The server ends when this closes, which the end of this process does as well.
            let lifeline = Pipe()
            process.executableURL = URL(fileURLWithPath: "/bin/sh")
            process.arguments = ["-c", script, "sh", "\(server.port)"]
            process.currentDirectoryURL = folder.url("")
            process.standardInput = lifeline
            try process.run()
            defer {
                try? lifeline.fileHandleForWriting.close()
                process.waitUntilExit()
            }
            try await server.prepare(log: folder.url("log"))
            try await body(server)
        }

        /// Runs the server as a user that cannot change the machine; packages do not put its programs into the search path.
        private static let script = """
            exec 3<&0 >log 2>&1 </dev/null
            PATH=$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -V | tail -n 1):$PATH
            as_user=
            if [ "$(id -u)" = 0 ]; then
                chown postgres .
                as_user='setpriv --reuid=postgres --regid=postgres --clear-groups'
            fi
            $as_user initdb -D data -A trust -U redlock --no-sync --no-locale -E UTF8
            $as_user postgres -D data -c port="$1" -c listen_addresses=127.0.0.1 -c unix_socket_directories= \\
                -c shared_preload_libraries=pg_stat_statements -c pg_stat_statements.track=none &
            read -r _ <&3
            kill -QUIT $!
            wait
            """

        /// Waits until the server answers, and has it count the queries of one role.
        private func prepare(log: URL) async throws {
            for _ in 0..<300 {
                try await Task.sleep(for: .milliseconds(100))
                guard let database = try? await PostgreSQLDatabase(connectionString()) else { continue }
                defer { database.shutdown() }
                return try await database.write { transaction in
                    try transaction.run("CREATE EXTENSION pg_stat_statements")
                    try transaction.run("CREATE ROLE \(identifier: Self.countedRole) SUPERUSER LOGIN")
                    try transaction.run(
                        "ALTER ROLE \(identifier: Self.countedRole) SET pg_stat_statements.track = 'top'"
                    )
                }
            }
            let reason = (try? String(contentsOf: log, encoding: .utf8)) ?? ""
            throw BenchmarkError(
                "PostgreSQL does not start; install postgresql if it is not there. \(reason.suffix(500))"
            )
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
