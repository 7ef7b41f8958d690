// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite
    import ArgumentParser
    import FencedStorage
    import LocalRedis
    import MicroservicesCoordination
    import Redlock
    import Synchronization

    struct WaitingSagasCommand: AsyncParsableCommand {
        private final class CountingDatabase: SQLDatabase {
            let base: PostgreSQLDatabase
            let count = Atomic(0)

            init(_ base: PostgreSQLDatabase) { self.base = base }

            var dialect: SQLDialect { base.dialect }
            var tokenTable: FencedTokenTable { base.tokenTable }

            func changes(of topic: String) -> AsyncStream<Void> { base.changes(of: topic) }

            func transaction<Value: Sendable>(
                _ access: SQLAccess,
                by deadline: TransactionDeadline?,
                _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
            ) async throws -> Value {
                count.add(1, ordering: .relaxed)
                return try await base.transaction(access, by: deadline, body)
            }
        }

        static let configuration = CommandConfiguration(
            commandName: "waiting-sagas",
            abstract: "Measures an idle coordinator without and with 100,000 waiting sagas."
        )

        @Flag(help: "Fail if they add transactions, or 50 MB.")
        var check = false

        func run() async throws {
            try await SagaServers.with(peers: nil) { servers in
                let database = CountingDatabase(try await PostgreSQLDatabase(servers.postgreSQL.connectionString()))
                let definition = try SagaDefinition<Int>(
                    "waiting",
                    version: 1,
                    stages: [.event("approved", timeout: .seconds(86_400))]
                )
                let coordinator = try await SagaCoordinator(
                    SagaLog(database),
                    redlock: RedlockClient(nodes: servers.redis.urls),
                    definitions: [definition]
                )
                async let coordinating: Void = coordinator.run()
                func measure(_ title: String) async throws -> (transactions: Int, megabytes: Int) {
                    try await Task.sleep(for: .seconds(2))
                    database.count.store(0, ordering: .relaxed)
                    try await Task.sleep(for: .seconds(10))
                    let result = (database.count.load(ordering: .relaxed), ProcessUsage.now.peakMemoryBytes / 1_000_000)
                    print("\(title): \(result.0) transactions in 10 s, peak memory \(result.1) MB")
                    return result
                }
                let empty = try await measure("no sagas")
                try await withThrowingDiscardingTaskGroup { [log = servers.log] group in
                    for _ in 0..<250 {
                        group.addTask { for _ in 0..<400 { try await log.start(definition, id: SagaID(), 1) } }
                    }
                }
                while try await !database.base.run("SELECT id FROM sagas WHERE event_count = 0 LIMIT 1").isEmpty {
                    try await Task.sleep(for: .seconds(1))
                }
                let full = try await measure("100,000 waiting sagas")
                coordinator.drain()
                try await coordinating
                // Each of three periodic tasks can fall on either side of the window.
                if check, full.transactions > empty.transactions + 3 || full.megabytes - empty.megabytes >= 50 {
                    throw BenchmarkError("waiting sagas load the coordinator")
                }
            }
        }
    }
#endif
