// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Redlock
    import TestSupport
    import Testing

    @testable import ResourceAllocation

    @Suite(.timeLimit(.minutes(3)))
    struct PoolHistoryTests {
        @Test("Old uses are forgotten, however many there are; newer uses and those of other pools stay")
        func oldUsesAreForgotten() async throws {
            try await forgetOldUses(in: try await SQLiteDatabase.inMemory())
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                defer { database.shutdown() }
                try await forgetOldUses(in: database)
            }
        }

        private func forgetOldUses(in database: any SQLDatabase) async throws {
            try await withPool(in: database) { site in
                try await database.write { transaction in
                    let now = try transaction.clockMilliseconds()
                    for pool in ["lab", "other"] {
                        for token in 1...601 {
                            try transaction.run(
                                """
                                INSERT INTO pool_uses (pool, unit, token, claim, label, began_ms, ended_ms, is_cleaning)
                                VALUES (\(pool), 'board-0', \(token), 'claim', 'job', 0, \(token == 601 ? now : 0), 0)
                                """
                            )
                        }
                    }
                }
                try await site.pool.desk.forgetOldRecords(historyLife: .seconds(3_600))
                #expect(try await site.pool.history(of: "board-0").count == 1)
                let others = try await database.read { try $0.rows("SELECT token FROM pool_uses WHERE pool = 'other'") }
                #expect(others.count == 601)
            }
        }

        @Test("A unit is given back whatever its trouble has in it; PostgreSQL keeps no zero byte")
        func troubleWithAZeroByte() async throws {
            try await withPostgreSQL { server in
                let database = try await PostgreSQLDatabase(server.url)
                defer { database.shutdown() }
                try await withPool(boards: 1, in: database) { site in
                    try await site.pool.withClaim(UnitRequest("board")) { $0.markUnclean("board-0", because: "a\0b") }
                    #expect(try await site.pool.history(of: "board-0").map(\.trouble) == ["a\u{FFFD}b"])
                }
            }
        }

        @Test
        func recordOfANewerVersionIsToldAsThat() async throws {
            try await withPool { site in
                try await site.database.run("UPDATE pool_records SET value = '[]' WHERE kind = 'unit'")
                let error = await #expect(throws: PoolError.self) { try await site.otherPool.units() }
                #expect(error?.code == .newerSchema)
            }
        }

        @Test("A limit below 0 and tables of a newer version are errors of the pool")
        func errorsAreThoseOfThePool() async throws {
            let database = try await SQLiteDatabase.inMemory()
            try await withPool(in: database) { site in
                let history = await #expect(throws: PoolError.self) {
                    try await site.pool.history(of: "board-0", limit: -1)
                }
                #expect(history?.code == .invalidArgument)
                try await database.run("UPDATE schema_versions SET version = 99")
                let opening = await #expect(throws: PoolError.self) {
                    try await ResourcePool.quick("lab", in: database, site.pool.redlock)
                }
                #expect(opening?.code == .newerSchema)
            }
        }
    }

#endif
