// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import InventoryManagement
    import LocalRedis
    import Redlock
    import ResourceAllocation
    import SessionManagement
    import TaskScheduling
    import TestSupport
    import Testing
    import TrialSupport

    /// `redlock serve`, as programs see it; `Tests/Browser` has the page in a browser.
    @Suite(.timeLimit(.minutes(3)))
    struct ServeTests {
        private static let token = "open-sesame-0123456789"

        private struct Site {
            let running: Executable.Running
            let port: Int

            init(_ options: [String] = [], redis: [String], environment: [String: String] = [:]) async throws {
                running = try Executable.Running(
                    ["serve", "--port", "0", "--every", "100ms"] + options,
                    environment: Executable.environment(
                        redis,
                        environment.merging(["REDLOCK_ACTION_TOKEN": token]) { $1 }
                    )
                )
                try await running.waitFor("the dashboard is at")
                port = try #require(running.output.firstMatch(of: /:(\d+)\//).flatMap { Int($0.1) })
            }

            func get(_ path: String, host: String = "localhost") async throws -> TrialRequest.Answer {
                try #require(try await TrialRequest("GET", path, host: host).send(toPort: port))
            }

            func act(_ form: String, token: String = token) async throws -> TrialRequest.Answer {
                let form = "\(form)&person=ann&reason=a+test&token=\(token)"
                return try #require(try await TrialRequest("POST", "/action", form: form).send(toPort: port))
            }

            @discardableResult
            func waitFor(_ text: String, at path: String, sourceLocation: SourceLocation = #_sourceLocation)
                async throws -> String
            {
                var body = ""
                try await eventually("\(text) at \(path)", within: .seconds(90), sourceLocation: sourceLocation) {
                    try await Task.sleep(for: .milliseconds(50))
                    body = try await get(path).body
                    return body.contains(text)
                }
                return body
            }

            /// What the question about the release of a lock has to tell its holder by.
            func holding(of lock: String) async throws -> String {
                let page = try await get("/action?kind=release&name=\(lock)").body
                return String(try #require(page.firstMatch(of: /name="holding" value="([^"]*)"/)).1)
            }

            var records: [String] { running.output.matches(of: /"event":"(\w+)"/).map { String($0.1) } }
        }

        @Test
        func lookingWritesNothing() async throws {
            try await withEnrolledRedis(nodes: 3) { redis in
                try await withPostgreSQL { postgres in
                    try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) {
                        data in
                        // A client that wants locks would enrol it.
                        _ = try await redis[0].send("FLUSHALL")
                        let database = try await PostgreSQLDatabase(existing: postgres.url)
                        func tableCount() async throws -> Int? {
                            try await database.read {
                                try $0.row("SELECT count(*) AS tables FROM pg_tables WHERE schemaname = 'public'")?.get(
                                    "tables"
                                )
                            }
                        }
                        let site = try await Site(
                            ["--store", postgres.address, "--store", data[0].url],
                            redis: redis.urls
                        )
                        try await site.waitFor("2 of 3 votes count", at: "/json/servers")
                        try await site.waitFor("PostgreSQL 1", at: "/json/stores")
                        for store in [postgres.address, data[0].url] {
                            for words in ["schedule list --ledger", "session stats --store", "doctor --store"] {
                                _ = try await Executable.run(words.split(separator: " ").map(String.init) + [store])
                            }
                        }
                        #expect(try await redis[0].send("DBSIZE") == "0")
                        #expect(try await data[0].send("DBSIZE") == "0")
                        #expect(try await tableCount() == 0)

                        // The control, and tables that come later are found.
                        _ = try await Inventory(database).receive(
                            [StockLine("mug", 3)],
                            at: "shop",
                            key: .init("a", created: Date())
                        )
                        #expect(try await tableCount() != 0)
                        try await site.waitFor(
                            #"redlock_stock_units_on_hand{store="\#(postgres.address.replacing("redlock@", with: ""))"} 3"#,
                            at: "/metrics"
                        )
                    }
                }
            }
        }

        @Test
        func nothingSecretIsShown() async throws {
            var options = LocalRedisOptions(persistence: .appendOnlyAlways)
            options.extraConfiguration = ["user app on >hunter2 ~* &* +@all"]
            try await withEnrolledRedis(nodes: 2, options: options) { redis in
                let urls = redis.urls.map { $0.replacing("//", with: "//app:hunter2@") }
                let sessions = try SessionManager(store: try await .redis(urls[1]))
                let cookie = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "private-name") }
                    .setCookieHeaders[0]
                let owner = try await Executable.run(["acquire", "batch", "--ttl", "30s"], redis: urls).output.prefix(
                    32
                )
                let site = try await Site(
                    ["--allow-actions"],
                    redis: urls,
                    environment: [
                        "REDLOCK_SESSIONS": urls[1], "REDLOCK_STOCK": "postgresql://app:hunter2@127.0.0.1:1/shop",
                    ]
                )
                for text in ["batch", "signed in</dt><dd>1<", "start it, or correct its URL"] {
                    try await site.waitFor(text, at: "/")
                }
                let paths =
                    ["/", "/json", "/metrics", "/action?kind=release&name=batch"]
                    + ["servers", "locks", "sessions", "stores", "journal"].map { "/json/\($0)" }
                for path in paths {
                    let body = try await site.get(path).body
                    for secret in [
                        "hunter2", Self.token, "private-name", String(owner), String(cookie.dropFirst(20).prefix(16)),
                    ] {
                        #expect(!body.contains(secret), "\(path)")
                    }
                }
            }
        }

        @Test
        func releaseNeedsTheTokenAndTheHolderThatWasShown() async throws {
            try await withEnrolledRedis(nodes: 3) { redis in
                let client = try RedlockClient(nodes: redis.urls)
                let (readOnly, site) = (
                    try await Site(redis: redis.urls), try await Site(["--allow-actions"], redis: redis.urls)
                )
                let first = try await client.acquire("deploy", renewal: .automatic)
                try await site.waitFor("Release…", at: "/")
                #expect(try await !readOnly.waitFor("deploy", at: "/").contains("Release"))
                let formOfFirst = "kind=release&name=deploy&holding=\(try await site.holding(of: "deploy"))"
                #expect(try await readOnly.act(formOfFirst).status == 403)
                #expect(try await site.act(formOfFirst, token: Self.token + "x").status == 403)
                #expect(try await site.act(formOfFirst, token: "").status == 403)

                await first.release()
                let second = try await client.acquire("deploy", renewal: .automatic)
                #expect(try await site.act(formOfFirst).status == 409)
                #expect(try await client.inspect("deploy").isHeld)

                #expect(
                    try await site.act("kind=release&name=deploy&holding=\(try await site.holding(of: "deploy"))")
                        .status == 200
                )
                #expect(try await !client.inspect("deploy").isHeld)
                #expect(
                    site.records == [
                        "actionRefused", "actionBegun", "actionFailed", "actionBegun", "actionDone",
                    ]
                )
                await second.release()
                await client.shutdown()
            }
        }

        @Test
        func tasksArePausedAndUnitsReserved() async throws {
            try await withScheduleSite { schedule in
                let path = schedule.folder.path + "/ledger.db"
                let worker = try await schedule.worker(scheduledTask("backup", "false"))
                _ = try await schedule.schedule("trigger", "backup")
                let client = try RedlockClient(nodes: schedule.redis.urls)
                let pool = try await ResourcePool("lab", in: SQLiteDatabase(path: path), redlock: client)
                _ = try await pool.define([UnitDefinition("board", kind: "imx8", protectedBy: .processGroup)])
                let site = try await Site(["--allow-actions", "--store", "sqlite:\(path)"], redis: schedule.redis.urls)
                try await site.waitFor(#""failed":1"#, at: "/json/schedules")
                try await site.waitFor("of backup failed", at: "/json")

                #expect(try await site.act("kind=pause&name=backup&group=default&store=\(path)").status == 200)
                #expect(try await schedule.schedule("list").output.contains("ann: a test"))
                #expect(
                    try await site.get("/metrics").body.contains(
                        #"task_paused{store="\#(path)",scheduler="default",task="backup"} 1"#
                    )
                )
                #expect(
                    try await site.act("kind=resume&name=backup&group=default&store=\(path)").body.contains(
                        "is not paused"
                    )
                )
                #expect(try await site.act("kind=pause&name=other&group=default&store=\(path)").status == 409)

                let board = "name=board&group=lab&store=\(path)"
                #expect(try await site.act("kind=reserve&\(board)&duration=soon").status == 400)
                #expect(try await site.act("kind=reserve&\(board)&duration=2h").body.contains("reserved for ann"))
                #expect(try await site.act("kind=unreserve&\(board)&holding=bob").status == 409)
                #expect(try await site.act("kind=unreserve&\(board)&holding=ann").status == 200)
                #expect(try await pool.units().map(\.state) == [.free])

                worker.send(SIGTERM)
                try await site.waitFor("no worker is running", at: "/json")
                let journal = try await site.get("/json/journal").body
                #expect(journal.contains(/"kind":"roleLeft".*"kind":"action".*of backup failed/), "\(journal)")
                await client.shutdown()
            }
        }

        @Test
        func aTaskIsRunInspectedAndCancelled() async throws {
            try await withScheduleSite { schedule in
                let path = schedule.folder.path + "/ledger.db"
                let worker = try await schedule.worker(
                    scheduledTask("backup", "cat \(schedule.folder.path)/secret; exit 3")
                        + scheduledTask("slow", "sleep 300")
                )
                try "<b>\u{1B}[1;31mledger total\u{1B}[0m</b>".write(
                    toFile: schedule.folder.path + "/secret",
                    atomically: true,
                    encoding: .utf8
                )
                let store = ["--store", "sqlite:\(path)"]
                let site = try await Site(["--allow-actions"] + store, redis: schedule.redis.urls)
                let readOnly = try await Site(store, redis: schedule.redis.urls)
                let (backup, slow) = (
                    "group=default&name=backup&store=\(path)", "group=default&name=slow&store=\(path)"
                )
                func confirm(_ kind: String, _ task: String) async throws -> String {
                    let page = try await site.get("/action?kind=\(kind)&\(task)").body
                    let holding = try #require(page.firstMatch(of: /name="holding" value="([^"]*)"/)).1
                    return "kind=\(kind)&\(task)&holding=\(holding)"
                }
                func output(at site: Site, token: String) async throws -> TrialRequest.Answer {
                    let request = TrialRequest("POST", "/task", form: "\(backup)&token=\(token)")
                    return try #require(try await request.send(toPort: site.port))
                }

                try await site.waitFor("task?group=default&amp;name=backup", at: "/")
                let trigger = try await confirm("trigger", backup)
                #expect(try await site.act(trigger).status == 200)
                #expect(try await !site.waitFor("Last run", at: "/task?\(backup)").contains("ledger total"))
                #expect(try await site.act(trigger).body.contains("does not run again"))
                try await eventually {
                    try await output(at: site, token: Self.token).body.contains("&lt;b&gt;ledger total&lt;/b&gt;")
                }
                #expect(try await !site.get("/task?\(backup)&token=\(Self.token)").body.contains("ledger total"))
                #expect(try await output(at: site, token: "wrong").status == 403)
                #expect(try await output(at: readOnly, token: Self.token).status == 403)
                let page = try await readOnly.get("/task?\(backup)").body
                #expect(page.contains("failed") && !page.contains("ledger total") && !page.contains("Run now"))
                #expect(try await site.get("/task?group=default&name=other&store=\(path)").status == 404)

                #expect(try await site.get("/action?kind=cancel&\(slow)").status == 409)
                #expect(try await site.act(confirm("trigger", slow)).status == 200)
                try await site.waitFor("runs on", at: "/task?\(slow)")
                #expect(try await site.act(confirm("trigger", slow)).status == 409)
                #expect(try await site.act("kind=cancel&\(slow)&holding=trigger/earlier").status == 409)
                #expect(try await site.act(confirm("cancel", slow)).status == 200)
                try await site.waitFor("cancelled", at: "/task?\(slow)")
                worker.send(SIGTERM)
                _ = try await worker.result()
                for task in ["backup", "slow"] { _ = try await schedule.schedule("forget", task, "--yes") }
                try await site.waitFor(#"<section id="schedules" hidden>"#, at: "/")
            }
        }

        @Test
        func anActionOnAFormerNameReportsTheRenamedTask() async throws {
            try await withScheduleSite { schedule in
                let (path, line) = (schedule.folder.path + "/ledger.db", "17 3 29 2 * true\n")
                let old = try await schedule.worker(line)
                let name = try #require(try await schedule.schedule("list").output.firstMatch(of: /true~\w+/)).0
                old.send(SIGTERM)
                _ = try await old.result()
                let new = try await schedule.worker("#: name=new\n" + line)
                let site = try await Site(["--allow-actions", "--store", "sqlite:\(path)"], redis: schedule.redis.urls)
                let page = try await site.waitFor("name=new", at: "/")
                #expect(page.contains("kind=pause") && !page.contains("kind=resume"))
                _ = try await schedule.schedule("pause", "new", "--note", "corrupts data")
                let form = "kind=resume&name=\(name)&group=default&store=\(path)"
                #expect(try await site.get("/action?\(form)").body.contains("corrupts data"))
                #expect(try await site.act(form).body.contains("new is not paused"))
                new.send(SIGTERM)
                _ = try await new.result()
            }
        }

        @Test
        func storeThatCannotBeReadIsNotTakenForEmpty() async throws {
            try await withPostgreSQL(settings: []) { postgres in
                try await withFolder { folder in
                    let (database, path) = (try await PostgreSQLDatabase(postgres.url), folder.path + "/stock.db")
                    _ = try await Inventory(database)
                    try await database.run("CREATE ROLE guest LOGIN")
                    _ = try await Inventory(SQLiteDatabase(path: path))
                    let stores = [
                        "--store", postgres.address.replacing("redlock@", with: "guest@"), "--store", "sqlite:\(path)",
                    ]
                    let site = try await Site(stores, redis: ["redis://127.0.0.1:1"])
                    try await site.waitFor("may not read the tables", at: "/json")
                    try await site.waitFor("audit agrees", at: "/json")
                    #expect(!postgres.log.contains("ERROR"))
                    try FileManager.default.removeItem(atPath: path)
                    try await site.waitFor("there is no store", at: "/json")
                }
            }
        }

        @Test
        func healthFollowsWhatStopsWork() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                try await withPostgreSQL(settings: []) { postgres in
                    let database = try await PostgreSQLDatabase(postgres.url)
                    _ = try await Inventory(database)
                    try await database.run("CREATE ROLE viewer")
                    try await database.run(
                        "GRANT SELECT ON schema_versions, stock_levels, stock_holds, stock_movements TO viewer"
                    )
                    let site = try await Site(
                        ["--store", postgres.address.replacing("redlock@", with: "viewer@")],
                        redis: redis.urls
                    )
                    try await site.waitFor(#""schedules","pools","sagas","stock","sessions","stores"]"#, at: "/health")
                    #expect(try await site.get("/health").status == 503)
                    #expect(try await site.get("/metrics").body.contains(#"redlock_part_up{part="stock"} 0"#))

                    try await database.run("ALTER ROLE viewer LOGIN")
                    try await site.waitFor(#""healthy":true"#, at: "/health")
                    #expect(try await !site.get("/json").body.contains("failure"))

                    try await database.run("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
                    try await database.run("SELECT pg_reload_conf()")
                    try await site.waitFor(#""problems":["stores"]"#, at: "/health")
                    #expect(try await site.get("/metrics").body.contains(/redlock_store_usable\S+ 0/))
                }
            }
        }

        @Test
        func aPlainLockIsNoLeader() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let client = try RedlockClient(nodes: redis.urls)
                let lease = try await client.acquire("chief", renewal: .automatic)
                let candidate = try Executable.Running(
                    ["elect", "chief", "--", "sleep", "300"],
                    environment: Executable.environment(redis.urls)
                )
                let site = try await Site(redis: redis.urls)
                try await site.waitFor(#"has_leader{election="chief"} 0"#, at: "/metrics")
                await lease.release()
                try await site.waitFor(#"has_leader{election="chief"} 1"#, at: "/metrics")
                candidate.send(SIGTERM)
                await client.shutdown()
            }
        }

        @Test
        func aBackoffIsNoDelayAndADamagedTaskIsUnknown() async throws {
            try await withScheduleSite { schedule in
                let path = schedule.folder.path + "/ledger.db"
                let worker = try await schedule.worker(
                    "#: name=job at-least-once=5,10m while-running=buffer\n@every 1s false\n"
                )
                let site = try await Site(["--store", "sqlite:\(path)"], redis: schedule.redis.urls)
                try await site.waitFor(#"task="job"} 1"#, at: "/metrics")
                try await eventually {
                    let task = try await ScheduleLedger.sql(SQLiteDatabase(path: path)).status(of: "default")[0]
                    return task.waiting.contains { $0.attempt == 2 } && task.next.map { $0 < .now - 2 } == true
                }
                #expect(try await site.get("/metrics").body.contains(/task_overdue_seconds\S+ 0\n/))
                worker.send(SIGKILL)
                try await site.waitFor(#""healthy":true"#, at: "/health")
                try await SQLiteDatabase(path: path).run("UPDATE schedule_tasks SET record = '{}'")
                try await site.waitFor(#""problems":["schedules"]"#, at: "/health")
            }
        }

        @Test
        func tenThousandLocksMakeASmallPage() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let fill =
                    "for n = 1, 10000 do redis.call('SET', 'redlock:lock:job/' .. n, 'holder', 'PX', 300000) end return 1"
                _ = try await redis[0].send("EVAL", fill, "0")
                let site = try await Site(["--node-timeout", "2s"], redis: redis.urls)
                #expect(try await site.waitFor("10,000 held", at: "/").utf8.count < 50_000)
                #expect(try await site.get("/?search=JOB%2F9999").body.contains("1 of 10,000 locks"))
                #expect(try await site.get("/json/locks").body.ranges(of: #""name":"job/"#).count == 10_000)
            }
        }

        @Test
        func otherSitesCannotReadIt() async throws {
            let site = try await Site(["--host-name", "locks.example"], redis: ["redis://127.0.0.1:1"])
            #expect(try await site.get("/json", host: "evil.example:7180").status == 421)
            #expect(try await site.get("/json", host: "10.0.0.5.evil.example").status == 421)
            for host in ["locks.example", "10.0.0.5:7180", "[fd00::5]:7180"] {
                #expect(try await site.get("/metrics", host: host).status == 200)
            }
            #expect(try await site.get("/", host: "[::1]:7180").headers("Content-Security-Policy").count == 1)
            #expect(try await site.get("/json/nothing").status == 404)
            try await site.waitFor("No lock is granted", at: "/")
            let second = try await Executable.run(["serve", "--port", "\(site.port)"], redis: Executable.absentServer)
            #expect(second.exitCode == 71 && second.errors.contains("already in use"))
        }

        @Test
        func itSpeaksTLS() async throws {
            try await withCertificates { files in
                let options = ["--https-certificate", files.path("server.crt"), "--https-key"]
                let site = try await Site(options + [files.path("server.key")], redis: ["redis://127.0.0.1:1"])
                let answer = try await Executable.shell(
                    """
                    printf 'GET /json HTTP/1.1\\r\\nHost: localhost\\r\\nConnection: close\\r\\n\\r\\n' |
                        openssl s_client -quiet -verify_return_error -CAfile \(files.path("ca.crt")) -connect 127.0.0.1:\(site.port)
                    """
                )
                #expect(answer.output.contains("200 OK"))
                #expect(
                    try await Executable.run(
                        ["serve"] + options + [files.path("ca.crt")],
                        redis: Executable.absentServer
                    ).exitCode == 64
                )
            }
        }

        @Test(arguments: [
            ("--allow-actions", "REDLOCK_ACTION_TOKEN"), ("--allow-actions --bind 0.0.0.0", "--https-certificate"),
            ("--https-key key.pem", "require each other"), ("--port 70000", "65535"), ("--every 1ms", "100ms"),
            ("--store mysql://db", "an unsupported URL scheme"), ("--store redis://:Wc903z@db", "can see a password"),
        ])
        func wrongUsageIsTold(_ options: String, _ message: String) async throws {
            let result = try await Executable.run(
                ["serve"] + options.split(separator: " ").map(String.init),
                redis: Executable.absentServer
            )
            #expect(result.exitCode == 64 && result.errors.contains(message), "\(result.errors)")
        }
    }

#endif
