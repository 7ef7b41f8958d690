// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import CommandSupport
    import FencedStorage
    import Foundation
    import InventoryManagement
    import SessionManagement
    import TestSupport
    import Testing

    @Suite(.serialized, .timeLimit(.minutes(3)))
    struct MigrationCommandTests {
        private func migrate(_ url: String, _ words: String...) async throws -> Executable.Result {
            try await Executable.run(["store", "migrate", "--store", url] + words)
        }

        @Test func servicesRunOnThePrintedScriptWithMinimalPrivileges() async throws {
            try await withPostgreSQL { (server) async throws in
                let url = server.address + "?schema=ours"
                #expect(try await migrate(url, "--check").exitCode == 1)
                let applied = try await Executable.shell(
                    "$REDLOCK store migrate --print --store '\(url)' | psql -qX '\(server.url)'"
                )
                #expect(applied.errors == "")
                #expect(try await migrate(url, "--check").exitCode == 0)
                let admin = try await PostgreSQLDatabase(url)
                let grants = StoreContents.allCases.flatMap(\.schema.tables).map {
                    "GRANT SELECT, \($0.privileges.joined(separator: ", ")) ON \($0.name) TO app"
                }
                for statement in [
                    "CREATE ROLE app LOGIN", "GRANT USAGE ON SCHEMA ours TO app",
                    "GRANT SELECT ON schema_versions TO app",
                ] + grants { try await admin.run(SQL(stringLiteral: statement)) }
                let service = server.url + " user=app schema=ours"
                try await StoreWorkload.withAll(on: service) { try await $0.expectNothingLost(in: url) }
                #expect(
                    try await Executable.run(["doctor", "--store", service]).output.contains("it is the primary\n")
                )
                try await admin.run("REVOKE INSERT ON stock_movements FROM app")
                #expect(
                    try await Executable.run(["doctor", "--store", service]).output.contains(
                        "lacks INSERT ON stock_movements"
                    )
                )
            }
        }

        @Test func aUserThatCouldImportStillCanAfterTheMigration() async throws {
            try await withPostgreSQL { (server) async throws in
                try server.run(
                    file: URL(filePath: #filePath).deletingLastPathComponent().path
                        + "/../../Support/Fixtures/0.2.0/stock.postgresql.sql"
                )
                let admin = try await PostgreSQLDatabase(server.url)
                try await admin.run(#"CREATE ROLE "Shop Clerk" LOGIN"#)
                try await admin.run(
                    #"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO "Shop Clerk""#
                )
                #expect(try await migrate(server.url).exitCode == 0)
                let result = try await Executable.shell(
                    "printf 'sku,quantity\\nnew,1\\n' | $REDLOCK stock import - --new-skus --at berlin --new-location berlin"
                        + #" --store "\#(server.url) user='Shop Clerk'""#
                )
                #expect(result.output.hasPrefix("1 created"), "\(result)")
            }
        }

        @Test(arguments: ["stock", "sagas"]) func releasedTablesGetPrimaryKeys(_ fixture: String)
            async throws
        {
            try await withPostgreSQL { (server) async throws in
                try server.run(
                    file: URL(filePath: #filePath).deletingLastPathComponent().path
                        + "/../../Support/Fixtures/0.2.0/\(fixture).postgresql.sql"
                )
                let admin = try await PostgreSQLDatabase(server.url)
                let keyless: SQL =
                    "SELECT relname FROM pg_stat_user_tables WHERE relid NOT IN (SELECT indrelid FROM pg_index WHERE indisprimary)"
                let query = (fixture == "stock" ? ["stock", "levels"] : ["saga", "list"]) + ["--store", server.url]
                let refusal = try await Executable.run(query)
                #expect(refusal.exitCode == 69 && refusal.errors.contains("redlock store migrate"), "\(refusal)")
                #expect(try await !admin.run(keyless).isEmpty)
                #expect(try await migrate(server.url).output.contains("migrated"))
                #expect(try await admin.run(keyless) == [])
                #expect(try await Executable.run(query).exitCode == 0)
            }
        }

        @Test(arguments: ["0.3.0", "0.4.0"], ["ledger", "stock", "sagas"])
        func onlyTheMissingMigrationsArePending(_ version: String, _ fixture: String) async throws {
            try await withPostgreSQL { (server) async throws in
                try server.run(
                    file: URL(filePath: #filePath).deletingLastPathComponent().path
                        + "/../../Support/Fixtures/\(version)/\(fixture).postgresql.sql"
                )
                // These releases added columns without a migration, and the pending SQL must not add them again.
                let columns = try await PostgreSQLDatabase(server.url).run(
                    "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'public'"
                )
                let pending = try await migrate(server.url, "--print").output.replacing("\"", with: "")
                for column in columns {
                    let names: (table: String, column: String) = try (
                        column.get("table_name"), column.get("column_name")
                    )
                    #expect(!pending.contains("ALTER TABLE \(names.table) ADD COLUMN \(names.column) "))
                }
                #expect(try await migrate(server.url, "--check").exitCode == 1)
                #expect(try await migrate(server.url).exitCode == 0)
                #expect(try await migrate(server.url, "--check").exitCode == 0)
            }
        }

        @Test func applicationTablesAreNeitherUsedNorHidden() async throws {
            try await withPostgreSQL { (server) async throws in
                let database = try await PostgreSQLDatabase(server.url)
                for table in ["sessions", "schema_versions"] {
                    try await database.run("CREATE TABLE \(identifier: table) (id int)")
                    let error = await #expect(throws: StorageError.self) { try await SessionStore.sql(database) }
                    #expect(error?.message.contains("public.\(table) belongs to another program") == true)
                }
                let store = try await SessionStore.sql(PostgreSQLDatabase(server.url + " schema=ours"))
                #expect(try await store.sessions(of: "ada").isEmpty)
            }
        }

        @Test func changedSearchPathCreatesNoSecondStore() async throws {
            try await withPostgreSQL { (server) async throws in
                let database = try await PostgreSQLDatabase(server.url)
                try await Inventory(database).define("mug", at: "north")
                try await database.run("CREATE SCHEMA redlock")
                _ = try await SessionStore.sql(database)
                #expect(try await Inventory(database).levels().count == 1)
                try await database.run("ALTER ROLE redlock SET search_path = redlock")
                #expect(try await migrate(server.url, "stock").errors.contains("outside the search path"))
            }
        }

        @Test func sqliteFileIsCompleteAfterExit() async throws {
            try await withFolder { (folder) async throws in
                let url = "sqlite:\(folder.path)/db"
                #expect(try await migrate(url, "--print", "stock").output.contains("CREATE TABLE stock_levels"))
                #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == [])
                #expect(try await migrate(url).exitCode == 0)
                #expect(
                    try await Executable.run([
                        "stock", "receive", "mug", "1", "--at", "a", "--key", "k", "--store", url,
                    ]).exitCode == 0
                )
                #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path) == ["db"])
            }
        }
    }
#endif
