// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import InventoryManagement
    import LocalRedis
    import Redlock
    import SessionManagement
    import TestSupport
    import Testing

    @testable import CommandSupport

    /// Stores that respond, and cannot be written.
    @Suite(.timeLimit(.minutes(3)))
    struct BlockedWritesTests {
        /// Waits for the finding that stops work; nil for none.
        private func expectObstacle(_ text: String?, at address: String) async throws {
            let url = try StoreURL(address)
            try await eventually(text ?? "no obstacle") {
                let diagnosis = await StoreDiagnosis(of: url, beside: .init(keyPrefix: "redlock:", endpoints: [])) {
                    try await url.connect()
                }
                let reasons = diagnosis.findings.filter(\.stopsWork).map(\.reason)
                return text.map { reasons.joined().contains($0) } ?? reasons.isEmpty
            }
        }

        @Test func aViewerSeesWhatBlocksPostgreSQL() async throws {
            try await withPostgreSQL { server in
                let admin = try await PostgreSQLDatabase(server.url + " schema=ours")
                _ = try await Inventory(admin)
                let viewer = server.url + " user=viewer schema=ours"
                for (statements, obstacle): ([SQL], String?) in [
                    (
                        ["CREATE ROLE viewer LOGIN", "GRANT SELECT ON ALL TABLES IN SCHEMA ours TO viewer"],
                        "schema ours"
                    ),
                    (
                        [
                            "GRANT USAGE ON SCHEMA ours TO viewer",
                            "ALTER ROLE viewer SET default_transaction_read_only = on",
                        ], nil
                    ),
                    (["ALTER DATABASE postgres SET default_transaction_read_only = true"], "writes are refused"),
                    (["ALTER ROLE redlock SET default_transaction_read_only = off"], nil),
                ] {
                    for statement in statements { try await admin.run(statement) }
                    try await expectObstacle(obstacle, at: viewer)
                }
                let store = try await PostgreSQLGuard(
                    server.url,
                    configuration: .init(idleTransactionTimeout: .seconds(60))
                )
                try await store.write(ReceivedGrant("a", .init(rawValue: 1))) { transaction in
                    try await transaction.query("LOCK ours.stock_levels IN SHARE MODE")
                    try await expectObstacle("blocks writes to stock_levels", at: viewer)
                }
                try await withPostgreSQL(standbyOf: server) { _ in
                    for (names, obstacle): (SQL, String?) in [("other", "hangs"), ("ANY 1 (a, \"WalReceiver\")", nil)] {
                        try await admin.run("ALTER SYSTEM SET synchronous_standby_names = '\(sql: names)'")
                        try await admin.run("SELECT pg_reload_conf()")
                        try await expectObstacle(obstacle, at: viewer)
                    }
                }
            }
        }

        @Test func aFailedSnapshotBlocksRedis() async throws {
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
                try await expectObstacle(nil, at: redis[0].url)
                let script =
                    "cli='redis-cli -u \(redis[0].url)'; mkdir -p \"$($cli CONFIG GET dir | tail -1)/dump.rdb/x\""
                _ = try await Executable.shell(script + "; $cli CONFIG SET save '900 1'; $cli BGSAVE")
                try await expectObstacle("MISCONF", at: redis[0].url)
            }
        }

        @Test func withoutItsStandbyNoRepeatSucceedsAndNoCommandLeavesASession() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                try await withPostgreSQL { server in
                    let admin = try await PostgreSQLDatabase(server.url)
                    let impatient = try await PostgreSQLDatabase(
                        server.url,
                        configuration: .init(statementTimeout: .seconds(1))
                    )
                    let store = try await SessionStore.sql(impatient)
                    _ = try await SessionManager(store: store).withSession(cookieHeaders: []) {
                        try $0.signIn(as: "jo")
                    }
                    let id = try #require(try await store.sessions(of: "jo").first).id
                    #expect(try await store.end(id))
                    let path = Executable.path
                    let definition =
                        "echo '[board] isolation\nboard-1' | '\(path)' pool define - --store '\(server.url)'"
                    #expect(
                        try await Executable.shell("export REDLOCK_REDIS=\(redis[0].url); " + definition).exitCode == 0
                    )
                    try await admin.run("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
                    try await admin.run("SELECT pg_reload_conf()")

                    try await eventually { (try? await store.end(id)) == nil }
                    let claim = ["claim", "-n", "board", "--store", server.url, "--", "true"]
                    #expect(try await Executable.run(claim, redis: redis.urls).exitCode == 69)
                    try await eventually {
                        try await admin.run("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'").isEmpty
                    }
                }
            }
        }
    }
#endif
