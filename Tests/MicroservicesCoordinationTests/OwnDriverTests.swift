// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL
    import FencedStorage
    import Foundation
    import GRDB
    import MicroservicesCoordination
    import Redlock
    import TestSupport
    import Testing

    struct OwnDriverTests {
        /// A driver that this package does not control: GRDB, used statement by statement.
        private struct Driver: AsyncSQLTransaction {
            let queue: DatabaseQueue
            var dialect: SQLDialect { .sqlite }

            func execute(_ statement: String, parameters: [SQLValue]) async throws -> [SQLRow] {
                try await queue.writeWithoutTransaction { database in
                    let arguments = parameters.map { Int64($0)?.databaseValue ?? String($0)?.databaseValue ?? .null }
                    return try Row.fetchAll(database, sql: statement, arguments: StatementArguments(arguments)).map {
                        row in
                        SQLRow(
                            columns: Array(row.columnNames),
                            values: row.databaseValues.map {
                                Int64.fromDatabaseValue($0)?.sqlValue ?? String.fromDatabaseValue($0).sqlValue
                            }
                        )
                    }
                }
            }
        }

        private typealias Transact = ((any AsyncSQLTransaction) async throws -> Void) async throws -> Void

        private func grant(_ token: Int64, _ name: String = "a") -> ReceivedGrant {
            ReceivedGrant(FencedResource(name), FencingToken(rawValue: token))
        }

        @Test
        func inGRDB() async throws {
            _ = try await withFolder { folder in
                var configuration = Configuration()
                configuration.allowsUnsafeTransactions = true
                let path = folder.appending(path: "own.db").path
                let (database, driver) = try await (
                    SQLiteDatabase(path: path), Driver(queue: DatabaseQueue(path: path, configuration: configuration))
                )
                try await check(database) { body in
                    try await driver.rows("BEGIN IMMEDIATE")
                    do { try await body(driver) } catch {
                        try await driver.rows("ROLLBACK")
                        throw error
                    }
                    try await driver.rows("COMMIT")
                }
            }
        }

        @Test
        func inPostgreSQLGuard() async throws {
            try await withPostgreSQL { server in
                let store = try await PostgreSQLGuard(server.url)
                try await check(store.database) { body in
                    try await store.write(grant(1, "guard")) { try await body($0) }
                }
            }
        }

        private func add(_ saga: SagaID, in transaction: any AsyncSQLTransaction, failing error: (any Error)? = nil)
            async throws -> BarrierOutcome.Kind
        {
            try await SagaBarrier.run(saga.call(), in: transaction) {
                try await transaction.rows("UPDATE account SET cents = cents + 1")
                if let error { throw error }
                try await transaction.mark("account", for: saga.call(), ifMarked: .refuse)
            }.get().kind
        }

        private func check(_ database: any SQLDatabase, _ transact: Transact) async throws {
            try await database.write(Account.prepare)
            let (log, account) = try await (SagaLog(database), Account(barrier: SagaBarrier(database)))
            let (definition, id, refused) = (try quickSaga([.retriable("a", .nothing)]), SagaID(), SagaID())
            try await transact { transaction in
                for _ in 1...2 { try await transaction.checkFence(grant(2)) }
                #expect(try await log.enqueue(definition, id: id, 1, in: transaction))
                #expect(try await !log.enqueue(definition, id: id, 1, in: transaction))
            }
            await #expect(throws: StaleGrantError.self) {
                try await transact { transaction in
                    try await log.enqueue(definition, id: SagaID(), 1, in: transaction)
                    try await transaction.checkFence(grant(1))
                }
            }
            #expect(try await log.sagas().map(\.id) == [id])

            try await transact { transaction in
                // The transaction commits although two of these fail.
                var kinds = [try? await add(id, in: transaction, failing: CancellationError())]
                for saga in [id, id, refused] { kinds.append(try? await add(saga, in: transaction)) }
                #expect(kinds == [nil, .performed, .duplicate, nil])
            }
            await #expect(throws: SagaFailure.self) { try await account.run(refused.call()) }
            #expect(try await account.cents == 1)
            try await transact { transaction in
                for saga in [id, id, refused] {
                    _ = try await SagaBarrier.compensate(saga.call(.compensation), in: transaction) {
                        try await transaction.rows("UPDATE account SET cents = cents - 1")
                    }
                }
                #expect(try await transaction.marks(on: "account").isEmpty)
            }
            #expect(try await account.cents == 0)
        }

        @Test(arguments: Store.allCases)
        func foundationValuesRoundTrip(store: Store) async throws {
            let (id, price) = (UUID(), try #require(Decimal(string: "-12345678901234567890.05")))
            try await store.withAccount { account in
                try await account.barrier.database.write { transaction in
                    if store == .postgreSQL { try transaction.run("SET LOCAL TIME ZONE 'America/St_Johns'") }
                    try transaction.run(
                        store == .sqlite
                            ? "CREATE TABLE t (id text, at text, price text)"
                            : "CREATE TABLE t (id uuid, at timestamptz, price numeric)"
                    )
                    for date in [1_800_000_000.25, -0.5, -3e9].map(Date.init(timeIntervalSince1970:)) + [
                        .distantPast, .distantFuture,
                    ] {
                        let row = try transaction.rows("INSERT INTO t VALUES (\(id), \(date), \(price)) RETURNING *")[0]
                        let read: (UUID, Date, Decimal) = try (row.get("id"), row.get("at"), row.get("price"))
                        #expect(read == (id, date, price))
                    }
                }
            }
            #expect(
                Date(SQLValue.text("2030-02-30")) == nil && Date(SQLValue.text("")) == nil
                    && Decimal(SQLValue.text("1 apple")) == nil
            )
        }
    }
#endif
