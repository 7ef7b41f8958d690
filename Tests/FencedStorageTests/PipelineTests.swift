// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import TestSupport
    import Testing

    @testable import FencedStorage

    struct PipelineTests {
        /// The sizes give one pipeline, two, and one for each statement.
        @Test
        func aPoolWithoutConnectionsIsRefused() async throws {
            let error = await #expect(throws: StorageError.self) {
                try await PostgreSQLDatabase(
                    "postgresql://127.0.0.1:1/shop",
                    configuration: .init(maximumConnections: 0)
                )
            }
            #expect(error?.code == .invalidArgument)
        }

        @Test(arguments: [1, 3_000, 100_000])
        func aPipelineCommitsWhollyOrNotAtAll(size: Int) async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url, configuration: .init(maximumConnections: 1))
                try await database.run(
                    "CREATE TABLE t (n bigint CHECK (n > 0) UNIQUE DEFERRABLE INITIALLY DEFERRED, padding text)"
                )
                func insert(_ number: Int) -> SQL {
                    "INSERT INTO t VALUES (\(number), \(String(repeating: "x", count: size)))"
                }
                // In the middle, at the commit, and by the end of the connection.
                for failing in [insert(0), insert(1), "SELECT pg_terminate_backend(pg_backend_pid())"] {
                    await #expect(throws: StorageError.self) {
                        try await database.pipeline([insert(1), failing, insert(2), insert(4)])
                    }
                }
                let rows = try await database.pipeline([insert(3), "SELECT n FROM t"])
                #expect(rows.map { $0.map(\.values) } == [[], [[.integer(3)]]])
            }
        }

        /// Only the fallback, an explicit transaction, sets the idle timeout.
        @Test(arguments: [(size: 3_900, isPipelined: true), (size: 4_100, isPipelined: false)])
        func aPipelineIsSmallerThanTheOutputBufferOfLibpq(size: Int, isPipelined: Bool) async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                let padding = String(repeating: "x", count: size)
                let query: SQL =
                    "SELECT current_setting('idle_in_transaction_session_timeout') WHERE length(\(padding)) > 0"
                let rows = try await database.pipeline([query, query])
                #expect(rows[1].map(\.values) == [[.text(isPipelined ? "0" : "5s")]])
            }
        }

        @Test
        func aLargeGroupIsSplitInOrder() async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                let sizes = [9_000, 3_000, 3_001, 3_002, 1, 9_001, 2]
                let statements: [SQL] = sizes.map { "SELECT length(\(String(repeating: "x", count: $0)))::bigint" }
                let rendered = statements.map { $0.rendered(for: .postgreSQL) }
                #expect(PostgreSQLRequest.pipelines(of: rendered, arePrepared: true).map(\.count) == [1, 2, 2, 1, 1])
                let rows = try await database.pipeline(statements)
                #expect(rows.map { $0.map(\.values) } == sizes.map { [[.integer(Int64($0))]] })
            }
        }

        @Test
        func onlyAWriteHasAnUnknownOutcome() async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                for (access, code) in [(SQLAccess.writing, StorageError.Code.outcomeUnknown), (.reading, .unreachable)]
                {
                    let error = await #expect(throws: StorageError.self) {
                        try await database.pipeline(["SELECT pg_terminate_backend(pg_backend_pid())"], access)
                    }
                    #expect(error?.code == code)
                }
            }
        }
    }
#endif
