// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite

    import FencedStorage
    import Foundation
    import LocalRedis
    import MicroservicesCoordination
    import Redlock

    /// One PostgreSQL server with the log, the barrier and the data; lock nodes; and what uses them.
    struct SagaServers {
        let postgreSQL: LocalPostgreSQL
        let redis: LocalRedisSet
        let log: SagaLog
        private let barrier: SagaBarrier
        /// The script that measures DBOS.
        private let peers: String?

        private static let accountCount = 10_000
        private static let shardCount = 32

        /// Runs the body with new servers, and removes them afterwards.
        static func with(peers: String?, _ body: (SagaServers) async throws -> Void) async throws {
            try await LocalPostgreSQL.with { postgreSQL in
                try await withLocalRedis(nodes: 3) { redis in
                    try await RedlockClient.enrolNewSet(nodes: redis.urls)
                    var settings = PostgreSQLDatabase.Configuration()
                    settings.maximumConnections = 16
                    let database = try await PostgreSQLDatabase(postgreSQL.connectionString(), configuration: settings)
                    defer { database.shutdown() }
                    let servers = try await SagaServers(
                        postgreSQL: postgreSQL,
                        redis: redis,
                        log: SagaLog(database),
                        barrier: SagaBarrier(database),
                        peers: peers
                    )
                    try await servers.prepare()
                    try await body(servers)
                }
            }
        }

        private func prepare() async throws {
            try await barrier.database.write { transaction in
                try transaction.run("CREATE TABLE accounts (id bigint PRIMARY KEY, cents bigint NOT NULL)")
                try transaction.run("INSERT INTO accounts SELECT generate_series(1, \(Self.accountCount)), 0")
                try transaction.run(
                    "CREATE TABLE journal (id bigserial PRIMARY KEY, account bigint NOT NULL, cents bigint NOT NULL)"
                )
                // The columns and keys that the barrier of dtm has.
                try transaction.run(
                    """
                    CREATE TABLE dtm_barrier (
                        id bigserial PRIMARY KEY, trans_type varchar(45), gid varchar(128), branch_id varchar(128), op varchar(45),
                        barrier_id varchar(45), reason varchar(45), create_time timestamptz, update_time timestamptz,
                        UNIQUE (gid, branch_id, op, barrier_id)
                    )
                    """
                )
            }
            // Admits the token for pgbench.
            for shard in 1...Self.shardCount { _ = try await barrier.run(Self.newCall(shard: shard), Self.work) }
        }

        /// Measures a row once more, or notes why that cannot be.
        func measure(_ row: inout SagaRow, seconds: Double) async throws {
            switch (row.workload, row.subject) {
            case (.takeover, _): row.rounds.append(try await measureTakeover(openSagas: 1_000))
            case (.backlog, _): row.rounds.append(try await measureTakeover(openSagas: 100_000))
            case (_, .dbos): try await measureDBOS(&row, seconds: seconds)
            case (_, .bareByPgbench), (_, .redlockByPgbench), (_, .dtmByPgbench):
                row.rounds.append(try await measureByPgbench(row, seconds: seconds))
            case (.sagas, .redlock): row.rounds.append(try await measureSagas(tasks: row.tasks, seconds: seconds))
            case (let workload, let subject):
                let measurement = try await RateMeasurement(tasks: row.tasks, seconds: seconds) {
                    for _ in 0..<(workload == .sagas ? 3 : 1) { try await transact(as: subject) }
                }
                row.rounds.append(measurement)
            }
        }

        // MARK: One transaction

        @Sendable private static func work(in transaction: any SQLTransaction) throws {
            let account = Int.random(in: 1...accountCount)
            try transaction.run("UPDATE accounts SET cents = cents + 1 WHERE id = \(account)")
            try transaction.run("INSERT INTO journal (account, cents) VALUES (\(account), 1)")
        }

        private static func newCall(shard: Int = .random(in: 1...shardCount)) -> SagaCall {
            SagaCall(
                saga: SagaID(),
                step: "book",
                operation: .action,
                shard: "\(shard)",
                fencingToken: FencingToken(rawValue: 1),
                deadline: Date()
            )
        }

        /// What stands before and behind the ID of the saga.
        private static let dtmStatement = (
            "INSERT INTO dtm_barrier (trans_type, gid, branch_id, op, barrier_id, reason) VALUES ('saga', ",
            ", '01', 'action', '01', 'action') ON CONFLICT (gid, branch_id, op, barrier_id) DO NOTHING"
        )

        private func transact(as subject: SagaRow.Subject) async throws {
            switch subject {
            case .redlock: _ = try await barrier.run(Self.newCall(), Self.work)
            case .redlockWithAnswer:
                _ = try await barrier.run(Self.newCall()) { transaction -> Int in
                    try Self.work(in: transaction)
                    return 42
                }
            case .dtm:
                try await barrier.database.write { transaction in
                    try transaction.run(
                        SQL(stringLiteral: Self.dtmStatement.0) + "\(SagaID())"
                            + SQL(stringLiteral: Self.dtmStatement.1)
                    )
                    try Self.work(in: transaction)
                }
            default: try await barrier.database.write(Self.work)
            }
        }

        private func measureByPgbench(_ row: SagaRow, seconds: Double) async throws -> RateMeasurement {
            let first =
                switch row.subject {
                case .dtmByPgbench: Self.dtmStatement.0 + ":saga" + Self.dtmStatement.1 + ";"
                case .redlockByPgbench:
                    """
                    INSERT INTO saga_barrier (saga, step, phase, reply) SELECT :saga, 'book', 'done', 'null' FROM saga_barrier_shards
                    WHERE shard = :shard AND token = 1 AND refuse_before_ms <= 1 FOR SHARE ON CONFLICT DO NOTHING;
                    """
                default: ""
                }
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            try """
            \\set account random(1, \(Self.accountCount))
            \\set shard random(1, \(Self.shardCount))
            \\set saga random(1, 9000000000000000000)
            BEGIN;
            \(first)
            UPDATE accounts SET cents = cents + 1 WHERE id = :account;
            INSERT INTO journal (account, cents) VALUES (:account, 1);
            COMMIT;

            """.write(to: folder.url("barrier.sql"), atomically: true, encoding: .utf8)
            let duration = max(1, Int(seconds.rounded()))
            let count = try await postgreSQL.runStatements(
                in: folder.url("barrier.sql"),
                clients: row.tasks,
                seconds: duration
            )
            return RateMeasurement(perSecond: Double(count) / Double(duration))
        }

        // MARK: Whole sagas

        private func measureSagas(tasks: Int, seconds: Double) async throws -> RateMeasurement {
            let work = SagaAction<Int>.transaction(in: barrier) { try Self.work(in: $1) }
            let definition = try SagaDefinition(
                "three-steps",
                version: 1,
                stages: (1...3).map { .step("step-\($0)", work, compensation: work) }
            )
            let redlock = try RedlockClient(nodes: redis.urls)
            let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [definition])
            async let coordinating: Void = coordinator.run()
            @Sendable func runSaga() async throws {
                let id = SagaID()
                try await log.start(definition, id: id, 1)
                guard case .completed = try await log.result(of: id) else {
                    throw BenchmarkError("a saga was not completed")
                }
            }
            // Until the shards are taken.
            _ = try await RateMeasurement(tasks: tasks, seconds: 0.5, runSaga)
            let measurement = try await RateMeasurement(tasks: tasks, seconds: seconds, runSaga)
            coordinator.drain()
            try await coordinating
            await redlock.shutdown()
            return measurement
        }

        private func measureDBOS(_ row: inout SagaRow, seconds: Double) async throws {
            let arguments = [
                "postgresql://redlock@127.0.0.1:\(postgreSQL.port)/postgres", "--tasks", "\(row.tasks)", "--seconds",
                "\(seconds)",
            ]
            if let measurement: RateMeasurement = try await ChildProcess.measurePeer(
                by: peers,
                arguments,
                obstacle: &row.obstacle
            ) {
                row.rounds.append(measurement)
            }
        }
    }

#endif
