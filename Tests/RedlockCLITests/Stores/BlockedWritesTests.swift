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
        private func expectObstacle(_ text: String?, at address: String, poll: () async throws -> Void = {})
            async throws
        {
            let url = try StoreURL(address)
            try await eventually(text ?? "no obstacle") {
                try await poll()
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
                let writable: SQL = "SET default_transaction_read_only = off"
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
                    (["CREATE ROLE dba LOGIN SUPERUSER", "ALTER ROLE dba \(sql: writable)"], "writes are refused"),
                    (["ALTER ROLE redlock \(sql: writable)"], nil),
                    (["ALTER ROLE redlock SET default_transaction_read_only = on"], "writes are refused"),
                    (
                        [
                            "CREATE ROLE writers", "GRANT UPDATE ON stock_levels TO writers",
                            "CREATE ROLE app LOGIN NOINHERIT IN ROLE writers", "ALTER ROLE app \(sql: writable)",
                        ], nil
                    ),
                    (["ALTER ROLE redlock \(sql: writable)"], nil),
                ] {
                    for statement in statements { try await admin.run(statement) }
                    try await expectObstacle(obstacle, at: viewer)
                }
                let store = try await PostgreSQLGuard(
                    server.url,
                    configuration: .init(idleTransactionTimeout: .seconds(60))
                )
                for lock in [
                    "LOCK ours.stock_levels IN SHARE MODE",
                    "ALTER INDEX ours.stock_levels_pkey SET TABLESPACE pg_default",
                ] {
                    try await store.write(ReceivedGrant("a", .init(rawValue: 1))) { transaction in
                        try await transaction.query(lock)
                        try await expectObstacle("blocks writes to stock_levels", at: viewer)
                    }
                }
                let waiting = try await store.write(ReceivedGrant("a", .init(rawValue: 1))) { transaction in
                    try await transaction.query("SELECT FROM ours.stock_levels")
                    let waiting = Task { try await admin.write { try $0.run("LOCK stock_levels") } }
                    try await expectObstacle("blocks writes to stock_levels", at: viewer)
                    return waiting
                }
                _ = try await waiting.value
                try await withPostgreSQL(standbyOf: server) { standby in
                    for (names, obstacle): (SQL, String?) in [("other", "hangs"), ("ANY 1 (a, \"WalReceiver\")", nil)] {
                        try await admin.run("ALTER SYSTEM SET synchronous_standby_names = '\(sql: names)'")
                        try await admin.run("SELECT pg_reload_conf()")
                        try await expectObstacle(obstacle, at: viewer)
                    }
                    try await admin.run("GRANT pg_read_all_stats TO viewer")
                    _ = try await Executable.shell("psql '\(standby.url)' -c 'SELECT pg_wal_replay_pause()'")
                    let applying = viewer + " options='-c synchronous_commit=remote_apply'"
                    try await expectObstacle("lagging", at: applying) {
                        try await admin.run("COMMENT ON ROLE viewer IS 'changed'")
                    }
                    try await expectObstacle(nil, at: viewer)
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
                    let signedIn = try await SessionManager(store: store).withSession(cookieHeaders: []) {
                        try $0.signIn(as: "jo")
                    }
                    let cookies = signedIn.setCookieHeaders.map { String($0.prefix { $0 != ";" }) }
                    let other = try await PostgreSQLDatabase(
                        server.url,
                        configuration: .init(statementTimeout: .seconds(1))
                    )
                    let repeating = try await SessionManager(store: .sql(other))
                    func signOut() async throws {
                        _ = try await repeating.withSession(cookieHeaders: cookies) { try $0.signOut() }
                    }
                    let id = try #require(try await store.sessions(of: "jo").first).id
                    #expect(try await store.end(id))
                    try await signOut()
                    let path = Executable.path
                    let definition =
                        "echo '[board] isolation\nboard-1' | '\(path)' pool define - --store '\(server.url)'"
                    #expect(
                        try await Executable.shell("export REDLOCK_REDIS=\(redis[0].url); " + definition).exitCode == 0
                    )
                    try await admin.run("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
                    try await admin.run("SELECT pg_reload_conf()")

                    try await eventually { (try? await store.end(id)) == nil }
                    #expect(await #expect(throws: SessionError.self) { try await signOut() }?.code == .outcomeUnknown)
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
