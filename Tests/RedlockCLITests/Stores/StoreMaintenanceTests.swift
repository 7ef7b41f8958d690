// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL
    import FencedStorage
    import Foundation
    import InventoryManagement
    import LocalRedis
    import MicroservicesCoordination
    import Redlock
    import SessionManagement
    import TestSupport
    import Testing

    /// `redlock store purge`, `after-restore` and `migrate`, and `doctor --store`, with one setting for all modules.
    @Suite(.timeLimit(.minutes(3)))
    struct StoreMaintenanceTests {
        private static let day: Int64 = 86_400_000
        private static var now: Int64 { UnixTime(Date()).milliseconds }

        @discardableResult
        private func run(_ line: String, _ store: String, redis: [String] = [], input: String = "", exitCode: Int = 0)
            async throws -> Executable.Result
        {
            let result = try await Executable.run(
                line.components(separatedBy: " "),
                redis: redis,
                environment: ["REDLOCK_STORE": store],
                input: input
            )
            #expect(result.exitCode == exitCode, "\(line): \(result)")
            return result
        }

        private func count(_ table: SQL, in database: any SQLDatabase) async throws -> Int {
            try await database.run("SELECT count(*) AS total FROM \(sql: table)")[0].get("total")
        }

        private func grant(_ name: String, daysOld days: Int64) -> ReceivedGrant {
            ReceivedGrant(FencedResource(name), FencingToken(rawValue: (Self.now - days * Self.day) * 1_000))
        }

        @Test(arguments: StockCommandTests.Kind.allCases)
        func oldMovementsBecomeTheirSum(_ kind: StockCommandTests.Kind) async throws {
            try await kind.withShop { (shop) async throws in
                try await run("stock init", shop.url)
                for line in ["receive mug 9", "receive mug 4", "adjust mug -1", "receive cap 1", "adjust cap -1"] {
                    try await run("stock \(line) --at a --key \(UUID())", shop.url)
                }
                try await run("stock remove cap", shop.url)
                try await shop.database.run("UPDATE stock_movements SET moved_ms = moved_ms - \(100 * Self.day)")
                try await run("stock receive mug 1 --at a --key recent", shop.url)
                #expect(try await run("store purge --older-than 90d", shop.url).output.contains("movements: deleted 4"))
                #expect(try await run("stock history mug", shop.url).output.contains(/(?s)\+1 +received.*\+12 +purged/))
                try await run("stock audit", shop.url)
                let report = try await Executable.run(["doctor", "--store", shop.url])
                #expect(report.output.contains("stock_movements 2"), "\(report)")
            }
        }

        @Test(arguments: [(nil, 1), (90, 2)] as [(Int64?, Int)])
        func theCommandPurgesKeysWithTheRetentionOfTheServices(days: Int64?, remainingCount: Int) async throws {
            try await StockCommandTests.Kind.sqlite.withShop { (shop) async throws in
                try await run("stock init", shop.url)
                try await run("stock receive mug 1 --at a --key old", shop.url)
                try await shop.database.run("UPDATE stock_requests SET key_ms = key_ms - \(40 * Self.day)")
                try await shop.database.run(
                    "UPDATE stock_memory SET oldest_key_ms = 1, key_life_ms = \(days.map { $0 * Self.day })"
                )
                try await run("stock receive mug 1 --at a --key new", shop.url)
                #expect(try await count("stock_requests", in: shop.database) == remainingCount)
            }
        }

        @Test(arguments: [false, true])
        func tokensStayWhileAHolderMayNeedThem(isInRedis: Bool) async throws {
            try await withEnrolledRedis(nodes: 1) { locks in
                try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { data in
                    try await StockCommandTests.Kind.sqlite.withShop { (shop) async throws in
                        let (url, guarded) = (isInRedis ? data.urls[0] : shop.url, try RedisGuard(data.urls[0]))
                        func write(_ grant: ReceivedGrant) async throws {
                            guard isInRedis else { return try await shop.database.write(under: grant) { _ in } }
                            try await guarded.write(grant, .command("INCR", "writes"))
                        }
                        let (old, recent) = (grant("old", daysOld: 100), grant("recent", daysOld: 1))
                        for grant in [old, recent] { try await write(grant) }
                        let owner = String(repeating: "a", count: 32) + ":web-1\u{1F}since=\(Self.now - 100 * Self.day)"
                        try await locks[0].send("SET", "redlock:lock:leader", owner, "PX", "600000")
                        let refusal = try await run("store purge --older-than 90d", url, redis: locks.urls, exitCode: 1)
                        #expect(refusal.errors.contains("web-1 still holds \"leader\""), "\(refusal)")
                        try await write(old)
                        try await locks[0].send("DEL", "redlock:lock:leader")
                        let purge = try await run("store purge --older-than 90d", url, redis: locks.urls)
                        #expect(purge.output.contains("tokens: deleted 1"), "\(purge)")
                        await #expect(throws: StaleGrantError.self) { try await write(old) }
                        for grant in [recent, grant("old", daysOld: 0)] { try await write(grant) }
                    }
                }
            }
        }

        @Test(arguments: StockCommandTests.Kind.allCases)
        func aBarrierStaysWhileItsSagaIsOpen(_ kind: StockCommandTests.Kind) async throws {
            try await kind.withShop { (shop) async throws in
                let (log, barrier) = try await (SagaLog(shop.database), SagaBarrier(shop.database))
                let id = SagaID(at: UnixTime(milliseconds: Self.now - 100 * Self.day), randomBits: 1)
                try await log.start(
                    SagaDefinition("idle", version: 1, stages: [.sleep("nap", for: .seconds(9))]),
                    id: id,
                    1
                )
                func call(from shard: String) async throws {
                    let token = FencingToken(rawValue: 1)
                    let call = SagaCall(
                        saga: id,
                        step: "pay",
                        operation: .action,
                        shard: shard,
                        fencingToken: token,
                        deadline: .distantFuture
                    )
                    _ = try await barrier.run(call) { _ -> Void in }
                }
                try await call(from: log.lockName(of: "idle@1/0"))
                #expect(
                    try await run("store purge --older-than 90d", shop.url, exitCode: 1).errors.contains(
                        "\(id) is still open"
                    )
                )
                try await shop.database.run("UPDATE sagas SET closed_ms = \(Self.now)")
                try await call(from: "saga/other/idle@1/0")
                #expect(
                    try await run("store purge --older-than 90d", shop.url, exitCode: 1).errors.contains(
                        "REDLOCK_SAGAS"
                    )
                )
                try await shop.database.run("DELETE FROM saga_barrier_shards WHERE shard LIKE 'saga/other/%'")
                #expect(try await run("store purge --older-than 90d", shop.url).output.contains("barrier: deleted 1"))
            }
        }

        @Test
        func oneCommandRecoversEveryModuleInASchema() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                try await withPostgreSQL { (server) async throws in
                    let url = server.address + "?schema=ours"
                    try await run("store migrate", url)
                    try await run("pool define -", url, redis: redis.urls, input: "[board] isolation\nboard-[1:2]\n")
                    let sessions = try await SessionManager(store: .sql(PostgreSQLDatabase(url)))
                    _ = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "ada") }
                    let output = try await run("store after-restore", url, redis: redis.urls).output
                    #expect(
                        output.contains("2 units are unclean") && output.contains("deleted 1 sessions"),
                        "\(output)"
                    )
                    try await run("claim -n board -- true", url, redis: redis.urls, exitCode: 1)
                    for line in ["session stats", "saga list", "stock levels", "schedule failures --store \(url)"] {
                        try await run(line, url)
                    }
                }
            }
        }

        @Test(arguments: [
            ("REDLOCK_STOCK", "stock levels"), ("REDLOCK_STORE", "stock levels"),
            ("REDLOCK_STOCK", "store purge --older-than 90d"), ("REDLOCK_STOCK", "store migrate --check"),
        ])
        func aJobWithoutAStoresPasswordUsesNoOtherStore(variable: String, command: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                try await withFolder { (folder) async throws in
                    let (other, file) = ("sqlite:\(folder.path)/other.db", folder.path + "/settings.json")
                    try await run("stock init", other)
                    try #"{"store": "\#(other)"}"#.write(toFile: file, atomically: false, encoding: .utf8)
                    let result = try await Executable.run(
                        ["run", "job", "--", Executable.path] + command.split(separator: " ").map(String.init),
                        redis: redis.urls,
                        environment: ["REDLOCK_CONFIG": file, variable: "postgresql://app:secret@127.0.0.1:1/shop"]
                    )
                    #expect(result.exitCode == 64 && result.errors.contains("inherit \(variable)"), "\(result)")
                }
            }
        }

        @Test
        func claimsInACopyOfAPoolLeaveTheOriginalInService() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                try await withFolder { (folder) async throws in
                    let (original, copy) = (folder.path + "/original", folder.path + "/copy")
                    try await run(
                        "pool define -",
                        "sqlite:" + original,
                        redis: redis.urls,
                        input: "[board] isolation\nb\n"
                    )
                    try FileManager.default.copyItem(atPath: original, toPath: copy)
                    for path in [copy, copy, original] {
                        try await run("claim board -- true", "sqlite:" + path, redis: redis.urls)
                    }
                }
            }
        }

        @Test
        func restoredSessionsInRedisAreDeleted() async throws {
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { data in
                let store = try await SessionStore.redis(data.urls[0])
                _ = try await SessionManager(store: store).withSession(cookieHeaders: []) { try $0.signIn(as: "ada") }
                try await run("store after-restore", data.urls[0])
                #expect(try await store.sessions(of: "ada").isEmpty)
            }
        }

        @Test
        func aForgottenWorkerFailsTheMigrationAndTheDoctor() async throws {
            try await withFolder { (folder) async throws in
                let url = "sqlite:\(folder.path)/store.db"
                try await Fixture("0.5.0/rollout.sqlite.sql").load(intoFile: folder.path + "/store.db")
                let database = try await SQLiteDatabase(path: folder.path + "/store.db")
                try await database.run("UPDATE schedule_workers SET is_draining = 0, seen_ms = \(Self.now + Self.day)")
                #expect(try await run("doctor --stores", url, exitCode: 69).output.contains("migrations are pending"))
                #expect(try await run("store migrate", url, exitCode: 69).errors.contains(/stopped: .*old/))
                #expect(try await run("doctor --stores", url, exitCode: 69).output.contains("an earlier format"))
                try await run("store migrate --check", url, exitCode: 1)
                try await database.run("UPDATE schedule_workers SET seen_ms = \(Self.now - 60_000)")
                try await run("store migrate", url)
                #expect(try await Executable.run(["doctor", "--store", url]).output.contains(/schema versions +pass/))
            }
        }

        @Test
        func theImportsOfTheLastReleaseResumeAndKeepTheirKeys() async throws {
            try await withFolder { (folder) async throws in
                let url = "sqlite:\(folder.path)/store.db"
                try await Fixture("0.5.0/imports.sqlite.sql").load(intoFile: folder.path + "/store.db")
                try await run("store migrate", url)
                let large = "sku,quantity\n" + (0...4_000).map { "s\($0 + 10_000),5\n" }.joined()
                #expect(
                    try await run("stock import -", url, input: large).output.hasPrefix(
                        "2001 created, 0 changed, 0 unchanged, 2000 not"
                    )
                )
                #expect(
                    try await run("stock import - --key launch", url, input: "sku,quantity\nmug,4\n").output.contains(
                        "1 not applied"
                    )
                )
            }
        }
    }
#endif
