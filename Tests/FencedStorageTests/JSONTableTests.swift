// SPDX-License-Identifier: Apache-2.0

#if PostgreSQL && SQLite
    import FencedStorage
    import TestSupport
    import Testing

    struct JSONTableTests {
        /// A single row and a single text are bound without JSON.
        @Test
        func oneRowReadsLikeSeveral() async throws {
            try await withPostgreSQL { server in
                let databases: [any SQLDatabase] = try await [
                    PostgreSQLDatabase(server.url), SQLiteDatabase.inMemory(),
                ]
                for database in databases {
                    for text in ["plain", "", "'); --$1", "\"\\\n\u{301}😀", "a\0b"] {
                        let stored = text.replacing("\0", with: "\u{FFFD}")
                        for count in 1...2 {
                            let table = JSONTable(
                                rows: Array(repeating: [.text(text), .integer(.max), .null], count: count),
                                as: "given",
                                ["t": "text", "n": "bigint", "absent": "bigint"],
                                for: database.dialect
                            )
                            for wanted in [[stored], [stored, "other"], ["other"]] {
                                let condition = try database.dialect.isOne(table["t"], of: wanted)
                                let rows = try await database.run(
                                    "SELECT \(sql: table.allColumns) FROM \(sql: table.source) WHERE \(sql: condition)"
                                )
                                let expected: [[SQLValue]] = Array(
                                    repeating: [.text(stored), .integer(.max), .null],
                                    count: wanted.contains(stored) ? count : 0
                                )
                                #expect(rows.map(\.values) == expected)
                            }
                        }
                    }
                }
            }
        }
    }
#endif
