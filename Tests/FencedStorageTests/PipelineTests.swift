// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL
    import FencedStorage
    import TestSupport
    import Testing

    struct PipelineTests {
        /// The larger size falls back to a transaction.
        @Test(arguments: [1, 100_000])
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
                        try await database.pipeline([insert(1), failing, insert(2)])
                    }
                }
                let rows = try await database.pipeline([insert(3), "SELECT n FROM t"])
                #expect(rows.map { $0.map(\.values) } == [[], [[.integer(3)]]])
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
