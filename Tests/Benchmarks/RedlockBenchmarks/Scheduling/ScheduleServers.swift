// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL

    import FencedStorage
    import Foundation
    import LocalRedis

    /// Three lock nodes and a server for each kind of ledger, and the processes that measure on them.
    struct ScheduleServers {
        private let nodes: BenchmarkServers
        private let postgreSQL: LocalPostgreSQL
        private let redis: LocalRedisSet
        /// The script that measures other programs; nil to leave them out.
        private let peers: String?
        private let folder: TemporaryFolder

        /// Runs the body with new servers, and removes them afterwards.
        static func with(peers: String?, _ body: (ScheduleServers) async throws -> Void) async throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            try await BenchmarkServers.with(nodes: 3, isDurable: false) { nodes in
                try await LocalPostgreSQL.with { postgreSQL in
                    // A ledger has to survive what may happen to its server.
                    try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) {
                        redis in
                        let servers = ScheduleServers(
                            nodes: nodes,
                            postgreSQL: postgreSQL,
                            redis: redis,
                            peers: peers,
                            folder: folder
                        )
                        try await servers.prepareShedLock()
                        try await body(servers)
                    }
                }
            }
        }

        /// Measures a row once more, or notes why that cannot be.
        func measure(_ row: inout ScheduleRow, seconds: Double) async throws {
            switch row.subject {
            case .redlock: row.rounds.append(try await measureWorker(row, seconds: seconds))
            case .shedLock: row.rounds.append(try await measureShedLock(taskCount: row.taskCount, seconds: seconds))
            case .procrastinate, .pgQueuer, .redBeat: try await measurePeer(&row, seconds: seconds)
            }
        }

        private func server(of ledger: ScheduleRow.Ledger) -> LedgerServer {
            switch ledger {
            case .postgreSQL: .postgreSQL(postgreSQL)
            case .redis: .redis(redis)
            }
        }

        private func measureWorker(_ row: ScheduleRow, seconds: Double) async throws -> ScheduleMeasurement {
            let worker = ChildProcess(
                executable: try ChildProcess.beside("RedlockBenchmarks"),
                arguments: [
                    "schedule-worker", "--nodes", nodes.redis.directory, "--ledger", server(of: row.ledger).argument,
                    "--workload", row.workload.rawValue, "--tasks", "\(row.taskCount)", "--seconds", "\(seconds)",
                ],
                limit: .seconds(120 + seconds)
            )
            return try worker.measurement(in: try await worker.run().output)
        }

        // MARK: Other programs

        private func measurePeer(_ row: inout ScheduleRow, seconds: Double) async throws {
            guard let name = row.subject.peer else { preconditionFailure("\(row.subject) is no peer") }
            let arguments = [
                name, server(of: row.ledger).address, "--tasks", "\(row.taskCount)", "--seconds", "\(seconds)",
            ]
            let measurement: ScheduleMeasurement? = try await ChildProcess.measurePeer(
                by: peers,
                arguments,
                obstacle: &row.obstacle
            )
            if let measurement { row.rounds.append(measurement) }
        }

        // MARK: The limit

        /// What ShedLock does to run a task on one host at a time, by the clock of the database: it locks a row, and unlocks it
        /// when the task has ended, which takes 1 ms.
        private static let shedLockStatements = """
            INSERT INTO shedlock (name, lock_until, locked_at, locked_by)
                VALUES ('task-' || :client_id, timezone('utc', CURRENT_TIMESTAMP) + interval '5 s',
                    timezone('utc', CURRENT_TIMESTAMP), 'host')
                ON CONFLICT (name) DO UPDATE SET lock_until = excluded.lock_until, locked_at = excluded.locked_at,
                    locked_by = excluded.locked_by
                WHERE shedlock.lock_until <= timezone('utc', CURRENT_TIMESTAMP);
            \\sleep 1 ms
            UPDATE shedlock SET lock_until = timezone('utc', CURRENT_TIMESTAMP)
                WHERE name = 'task-' || :client_id AND locked_by = 'host';

            """

        private func prepareShedLock() async throws {
            let database = try await PostgreSQLDatabase(postgreSQL.connectionString())
            defer { database.shutdown() }
            try await database.write { transaction in
                try transaction.run(
                    """
                    CREATE TABLE shedlock (
                        name varchar(64) PRIMARY KEY, lock_until timestamp NOT NULL, locked_at timestamp NOT NULL,
                        locked_by varchar(255) NOT NULL
                    )
                    """
                )
            }
            try Self.shedLockStatements.write(to: folder.url("shedlock.sql"), atomically: true, encoding: .utf8)
        }

        private func measureShedLock(taskCount: Int, seconds: Double) async throws -> ScheduleMeasurement {
            let duration = max(1, Int(seconds.rounded()))
            let count = try await postgreSQL.runStatements(
                in: folder.url("shedlock.sql"),
                clients: taskCount,
                seconds: duration
            )
            return ScheduleMeasurement(seconds: Double(duration), runs: count)
        }
    }

#endif
