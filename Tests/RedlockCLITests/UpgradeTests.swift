// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import Hiredis
    import LocalRedis
    import LockCore
    import Redlock
    import SessionManagement
    import TestSupport
    import Testing

    /// What the first versions have written is read, and work goes on with it; see `Tests/Support/Fixtures/README.md`.
    @Suite(.serialized, .timeLimit(.minutes(Repetition.limit(2))))
    struct UpgradeTests {
        enum Store: String, CaseIterable { case sqlite, postgresql, redis }

        /// The folders of fixtures: earlier commits, and the releases.
        static let versions = versionsWithCounters + ["0.5.0", "0.6.0"]
        /// Their nodes need `redlock init --update`.
        static let versionsWithCounters = [".", "0.2.0", "0.3.0", "0.4.0"]

        @Test(arguments: versions)
        func nodes(of version: String) async throws {
            try await OldSet.with(version) { set in
                func output(_ words: String) async throws -> String { try await set.run(words).output }
                let isOlder = Self.versionsWithCounters.contains(version)
                var counter: Int64 = 0
                if isOlder {
                    counter = try #require(Int64(try await set.redis[0].send("GET", "redlock:fence:report") ?? ""))
                    for words in [
                        "run -n --ttl 2s --max-ttl 2s report -- true", "init --max-ttl 2s", "doctor --max-ttl 2s",
                    ] {
                        let refused = try await set.run(words)
                        #expect(refused.exitCode != 0, "\(refused)")
                        #expect((refused.output + refused.errors).contains("redlock init --update"), "\(refused)")
                    }
                    try await set.update()
                }
                let client = try await set.client()
                #expect(try await output("status deploy").contains("migration"))
                #expect(try await output("status archive").contains("bob"))
                #expect(try await output("history report").ranges(of: "released").count == 2)
                #expect(try await output("doctor --max-ttl 2s").contains("3 of 3 votes count"))

                #expect(try await client.tryAcquire("deploy", options: OldSet.options) == nil)
                #expect(try await client.tryAcquire("archive", options: OldSet.options) == nil)
                #expect(try await client.token(of: "report") > counter)
                if version >= "0.4.0" {
                    #expect(try await client.token(of: "raised") > 4_000_000_000_000_000)
                }
                await client.shutdown()
            }
        }

        @Test(arguments: Store.allCases, versions)
        func ledger(in store: Store, of version: String) async throws {
            try await withStore(store, "\(version)/ledger") { url, folder in
                try await withEnrolledRedis(nodes: 1) { (redis) async throws in
                    let environment = ["REDLOCK_LEDGER": url, "REDLOCK_REDIS": redis[0].url]
                    #expect(try await run("store migrate --check", environment).exitCode == 0)
                    let list = try await run("schedule list", environment).output
                    #expect(
                        list.contains("succeeded") && list.contains("exit code 1") && list.contains("\"broken\""),
                        "\(list)"
                    )
                    if version >= "0.3.0" {
                        #expect(try await run("schedule logs report", environment).output.contains("no paper"))
                    }
                    try Data(scheduledTask("backup", "true").utf8).write(to: folder.appending(path: "crontab"))
                    let worker = try Executable.Running(
                        ["schedule", "run", folder.path + "/crontab"],
                        environment: Executable.environment([], environment)
                    )
                    try await worker.waitFor("ready for")
                    #expect(try await run("schedule trigger backup", environment).exitCode == 0)
                    try await eventually("a second run") {
                        try await run("schedule runs backup", environment).output.ranges(of: "succeeded").count == 2
                    }
                }
            }
        }

        @Test(arguments: Store.allCases, versions)
        func sessions(in store: Store, of version: String) async throws {
            try await withStore(store, "\(version)/sessions") { url, _ in
                let opened: SessionStore =
                    switch store {
                    case .sqlite: try await .sql(SQLiteDatabase(path: String(url.dropFirst(7))))
                    case .postgresql: try await .sql(PostgreSQLDatabase(url))
                    case .redis: try await .redis(url)
                    }
                let sessions = try SessionManager(store: opened)
                func addToCart(_ user: String) async throws -> String {
                    try await sessions.withSession(cookieHeaders: [
                        Fixture.cookie(of: user, in: store.rawValue, version: version)
                    ]) {
                        session in
                        let cart = SessionKey("cart", default: 0, .counter)
                        try session.update(cart) { $0 += 1 }
                        return "\(session.user ?? "visitor") \(try session[cart])"
                    }.value
                }
                #expect(
                    try await [addToCart("ada"), addToCart("ada"), addToCart("bob")] == ["ada 4", "ada 5", "visitor 1"]
                )
            }
        }

        @Test(arguments: [Store.sqlite, .postgresql], versions)
        func stock(in store: Store, of version: String) async throws {
            try await withStore(store, "\(version)/stock") { (url, _) async throws in
                let environment = ["REDLOCK_STOCK": url]
                #expect(try await run("stock levels", environment).output.contains(/berlin +8 +3 +5/))
                #expect(try await run("stock commit held", environment).exitCode == 0)
                #expect(
                    try await run("stock receive mug 10 --at berlin --key delivery", environment).output.contains(
                        "applied before"
                    )
                )
                #expect(try await run("stock levels", environment).output.contains(/berlin +5 +0 +5/))
                #expect(try await run("stock audit", environment).exitCode == 0)
            }
        }

        @Test(arguments: [Store.sqlite, .postgresql], versions)
        func pools(in store: Store, of version: String) async throws {
            try await withStore(store, "\(version)/pools") { url, _ in
                try await withEnrolledRedis(nodes: 1) { (redis) async throws in
                    let environment = ["REDLOCK_POOL_STORE": url, "REDLOCK_REDIS": redis[0].url]
                    #expect(try await run("pool list", environment).output.contains("smoke"))
                    #expect(
                        try await run("claim --label bob board -- printenv REDLOCK_UNITS", environment).output
                            == "board-1\n"
                    )
                    #expect(try await run("pool history board-1", environment).output.contains(/(?s)bob.*ann/))
                    #expect(try await !run("pool history board-1 --limit 1", environment).output.contains("ann"))
                }
            }
        }

        @Test(arguments: versions.dropFirst(2))
        func nodesWithAFailoverBoundAfterAnOnlineChange(of version: String) async throws {
            try await withLocalRedis(nodes: 3) { redis in
                for index in 0..<3 { try Fixture("\(version)/grown-\(index + 1).redis.json").load(into: redis[index]) }
                let urls = (0..<3).map { "\(redis[$0].url)#127.0.0.1:740\($0 + 1)" }.joined(separator: ",")
                let environment = ["REDLOCK_REDIS": urls]
                if Self.versionsWithCounters.contains(version) {
                    #expect(try await run("run --max-ttl 1s a -- true", environment).errors.contains("init --update"))
                    // The format of 0.3.0 does not say whether a bound was declared.
                    let bound = version == "0.3.0" ? " --failover-bound 1s" : ""
                    let update = try await run("init --update --max-ttl 1s\(bound)", environment)
                    #expect(update.exitCode == 0, "\(update)")
                }
                let result = try await run("run --max-ttl 1s --wait-quarantine a -- true", environment)
                #expect(result.exitCode == 0, "\(result)")
                let record = try #require(try await redis[0].send("GET", "redlock:node"))
                #expect(record.contains("epoch=3") && record.contains("failover-bound=1000"), "\(record)")
            }
        }

        @Test(arguments: Store.allCases, ["0.4.0/rename", "0.4.0/rollout", "0.5.0/rollout", "0.6.0/rollout"])
        func ledger(in store: Store, during deploy: String) async throws {
            try await withStore(store, deploy) { url, folder in
                try await withEnrolledRedis(nodes: 1) { (redis) async throws in
                    let environment = ["REDLOCK_LEDGER": url, "REDLOCK_REDIS": redis[0].url]
                    let (old, new) = ("echo~85721553", "echo~d7a5e94f")
                    try await eventually("the heartbeats of the old workers expire") {
                        try await run("schedule runs \(old)", environment).output.contains("trigger/once")
                    }
                    if deploy.hasSuffix("rollout") {
                        #expect(try await run("schedule failures", environment).output.contains("/srv/cron/broken"))
                    }
                    let crontab = "CRON_TZ=UTC\n0 0 29 2 * echo backup --full\n#: name=report\n0 2 29 2 * true\n"
                    try Data(crontab.utf8).write(to: folder.appending(path: "jobs"))
                    let worker = try Executable.Running(
                        ["schedule", "run", folder.path + "/jobs", "--worker", "new"],
                        environment: Executable.environment([], environment)
                    )
                    try await eventually("the edited line has the pause of the old one") {
                        let list = try await run("schedule list", environment).output
                        return !list.contains(old + " ") && list.contains(/(?s)d7a5e94f +paused.*"audit"/)
                    }
                    #expect(try await run("schedule trigger \(new) --key once --wait", environment).exitCode == 0)
                    #expect(
                        try await run("schedule runs \(new)", environment).output.ranges(of: "succeeded").count == 1
                    )
                    withExtendedLifetime(worker) {}
                }
            }
        }

        @Test(arguments: versions.dropFirst(3))
        func witnesses(of version: String) async throws {
            let fixture = try Fixture("\(version)/witnesses.redis.json")
            let text = try #require(fixture.commands.first { $0[1] == "redlock:node" }?[2])
            let record = try #require(NodeRecord(text: text))
            let rewritten = try #require(NodeRecord(text: record.text))
            #expect(rewritten.text == record.text && rewritten.acknowledgesVotes && rewritten.node == "redlock")
            #expect(rewritten.group?.members.map(\.isCounted) == [true, true] && record.text.contains(" proof="))
        }

        /// The record is that of the running primary, as it is when the first new client arrives.
        @Test(
            arguments: versions.dropFirst(4),
            [
                ("replica", "", true), ("promoted", "", true), ("successor", "", true), ("bound", "", false),
                ("best-effort", "--best-effort", false),
            ]
        )
        func recordsOfReplicatedNodes(of version: String, policy: (String, String, Bool)) async throws {
            let (name, options, locksOutOlderClients) = policy
            try await withLocalRedis(nodes: 2) { redis in
                try await redis[0].send("CONFIG", "SET", "repl-diskless-sync-delay", "0")
                try await redis[1].send("REPLICAOF", "127.0.0.1", "\(redis[0].port)")
                try await eventually {
                    try await redis[0].send("INFO", "replication")?.contains("state=online") == true
                }
                try Fixture("\(version)/\(name).redis.json").load(into: redis[0])
                let run = try #require(try await redis[0].send("INFO", "server")?.firstMatch(of: /run_id:(\w+)/)).1
                let old = try #require(try await redis[0].send("GET", "redlock:node"))
                    .replacing(/\srun=\w+/, with: " run=\(run)").replacing(
                        /former-history=\w+/,
                        with: "former-history=-"
                    )
                    .replacing(/127\.0\.0\.1:\d+/, with: "127.0.0.1:\(redis[1].port)").replacing(
                        /\s(previous-)?address=\S+/,
                        with: ""
                    )
                try await redis[0].send("SET", "redlock:node", old)

                let result = try await self.run(
                    "run -w 60s --max-ttl 1s \(options) a -- true",
                    ["REDLOCK_REDIS": redis[0].url]
                )
                #expect(result.exitCode == 0, "\(result)")
                let new = try #require(try await redis[0].send("GET", "redlock:node"))
                #expect(new.contains(" name=redlock ") != locksOutOlderClients, "\(new)")
                // Only the successor has yet to serve its quarantine, which begins when a replica backs it.
                let enrolment = try #require(old.split(separator: " ").first { $0.hasPrefix("wall=") })
                #expect(new.contains(" \(enrolment) ") == (name != "successor"), "\(new)")
            }
        }

        @Test(arguments: [Store.sqlite, .postgresql], versions.dropFirst(3))
        func heldMarks(in store: Store, of version: String) async throws {
            let result = try await continueWork("marks", of: version, in: store)
            #expect(result.output == "1\npay\ncompleted\n0\n", "\(result)")
        }

        @Test(arguments: [Store.sqlite, .postgresql], versions.dropFirst(5))
        func jobs(in store: Store, of version: String) async throws {
            let result = try await continueWork("jobs", of: version, in: store)
            let states = /succeeded\(2\)\nfailed.*no number.*\ncancelled.*paid.*\nsucceeded\(6\)\nwaiting\n/
            #expect(result.output.wholeMatch(of: states) != nil, "\(result)")
        }

        @Test
        func aProgramKeepsItsOwnFormsOfValues() async throws {
            let result = try await Executable.Running(
                program: BuiltProgram.path("StoreClient"),
                ["values"],
                environment: Executable.environment()
            ).result()
            #expect(result.output == "ABCDEF00-0000-4000-8000-000000000000 60.0\ntrue\n", "\(result)")
        }

        @Test(arguments: [Store.sqlite, .postgresql], versions.dropFirst(2))
        func waitingSaga(in store: Store, of version: String) async throws {
            let result = try await continueWork("waits", of: version, in: store)
            #expect(result.output == "pay\ncompleted\n", "\(result)")
        }

        @Test(arguments: Store.allCases, versions.dropFirst())
        func guardBarrierAndUnfinishedSaga(in store: Store, of version: String) async throws {
            let result = try await continueWork("sagas", of: version, in: store)
            #expect(
                result.output == "41\nduplicate\n" + (store == .redis ? "" : "known\nship\ncompleted\n"),
                "\(result)"
            )
        }

        @Test(arguments: versions.dropFirst())
        func guardedFile(of version: String) async throws {
            try await withFolder { folder in
                for name in ["guarded.txt", "guarded.txt.fence"] {
                    try FileManager.default.copyItem(
                        at: Fixture.folder.appending(path: "\(version)/\(name)"),
                        to: folder.appending(path: name)
                    )
                }
                let store = FileGuard(path: folder.path + "/guarded.txt")
                let error = await #expect(throws: StaleGrantError.self) {
                    try await store.write(ReceivedGrant("report", FencingToken(rawValue: 40)), [1])
                }
                #expect(error?.highestToken.rawValue == 41)
            }
        }

        @Test
        func sagas() async throws {
            try await withFolder { folder in
                let (log, url) = (try Fixture("sagas.sqlite.sql"), "sqlite:\(folder.path)/log.db")
                try await log.load(intoFile: folder.path + "/log.db")
                try await withEnrolledRedis(nodes: 1) { (redis) async throws in
                    func start(_ words: String) throws -> Executable.Running {
                        let line = "cd '\(folder.path)' && exec '\(BuiltProgram.path("SagaDemo"))' \(words)"
                        return try Executable.Running(program: "/bin/sh", ["-c", line], redis: redis.urls)
                    }
                    var processes: [Executable.Running] = []
                    for service in ["warehouse", "bank", "shop"] {
                        try await Fixture("sagas-\(service).sqlite.sql", with: log).load(
                            intoFile: folder.path + "/\(service).db"
                        )
                        processes.append(try start("serve \(service)"))
                    }
                    #expect(try await run("store migrate --store \(url)").exitCode == 0)
                    #expect(try await run("saga list --store \(url)").output.contains(/(?s)running.*completed/))
                    processes.append(try start("coordinate successor"))
                    try await eventually("the second saga ends") {
                        try await run("saga list --store \(url)").output.ranges(of: "completed").count == 2
                    }
                    #expect(try await start("count").result().output == "20 mugs and 7500 cents\n")
                    withExtendedLifetime(processes) {}
                }
            }
        }

        @Test(arguments: [
            ("schedule list --ledger", "ledger"), ("session stats --store", "sessions"),
            ("stock levels --store", "stock"), ("pool list --store", "pools"), ("saga list --store", "sagas"),
        ])
        func whatANewerVersionHasWrittenSaysSo(_ command: String, _ fixture: String) async throws {
            try await withStore(.sqlite, fixture) { url, _ in
                try await SQLiteDatabase(path: String(url.dropFirst(7))).run("UPDATE schema_versions SET version = 99")
                let result = try await run("\(command) \(url) --json", ["REDLOCK_REDIS": Executable.absentServer[0]])
                #expect(
                    result.exitCode == 69 && result.event("error")?["code"] as? String == "newerSchema",
                    "\(result.errors)"
                )
            }
        }

        @Test
        func aHoldKeepsItsLocation() async throws {
            try await withStore(.sqlite, "0.3.0/binding") { url, _ in
                let environment = ["REDLOCK_STOCK": url]
                try await eventually("the expiry") {
                    try await run("stock reserve mug 1 --at paris --for 1h --key next", environment).exitCode == 0
                }
                #expect(try await run("stock commit bound", environment).errors.contains("insufficient"))
            }
        }

        @Test
        func aTaskThatANewerVersionHasWrittenSaysSo() async throws {
            try await withStore(.sqlite, "./ledger") { url, _ in
                try await SQLiteDatabase(path: String(url.dropFirst(7))).run(
                    "INSERT INTO schedule_tasks VALUES ('default', 'newer', '{}', 0, NULL)"
                )
                let result = try await run("schedule pause newer --ledger \(url) --json")
                #expect(
                    result.exitCode == 69 && result.event("error")?["code"] as? String == "newerSchema",
                    "\(result)"
                )
            }
        }

        @Test
        func whatCannotBeReadSaysSo() async throws {
            try await withStore(.sqlite, "draft") { url, _ in
                let result = try await run("session stats --store \(url)")
                #expect(result.exitCode == 69 && result.output.isEmpty && result.errorLines.count == 1, "\(result)")
            }
        }

        private func run(_ words: String, _ environment: [String: String] = [:]) async throws -> Executable.Result {
            try await Executable.run(words.split(separator: " ").map(String.init), environment: environment)
        }

        /// Runs the command of `StoreClient` that continues the work in the fixture of the same name.
        private func continueWork(_ name: String, of version: String, in store: Store) async throws -> Executable.Result
        {
            try await withStore(store, "\(version)/\(name)") { url, _ in
                try await withEnrolledRedis(nodes: 1) { redis in
                    try await Executable.Running(
                        program: BuiltProgram.path("StoreClient"),
                        [name, "01a2aefc-bf7f-7bf0-b6d5-85e58205d9cc"],
                        environment: Executable.environment(redis.urls, ["REDLOCK_SAGAS": url])
                    ).result()
                }
            }
        }

        private func withStore<Value: Sendable>(
            _ store: Store,
            _ name: String,
            _ body: (_ url: String, _ folder: URL) async throws -> Value
        ) async throws -> Value {
            try await withFolder { folder in
                // The upgrade step for ledgers, pools and stock, and for the other stores of releases before 0.3.0.
                func migrated(_ url: String) async throws -> String {
                    if name.contains(/^(\.|0\.2\.0)\/|\/(ledger|rename|rollout|pools|stock|binding)$/) {
                        #expect(try await run("store migrate --store \(url)").exitCode == 0)
                    }
                    return url
                }
                switch store {
                case .sqlite:
                    try await Fixture("\(name).sqlite.sql").load(intoFile: folder.path + "/store.db")
                    return try await body(migrated("sqlite:\(folder.path)/store.db"), folder)
                case .postgresql:
                    return try await withPostgreSQL { server in
                        try Data(Fixture("\(name).postgresql.sql").text.utf8).write(to: folder.appending(path: "dump"))
                        try server.run(file: folder.path + "/dump")
                        return try await body(migrated(server.address), folder)
                    }
                case .redis:
                    return try await withLocalRedis(
                        nodes: 1,
                        options: LocalRedisOptions(persistence: .appendOnlyAlways)
                    ) {
                        redis in
                        try Fixture("\(name).redis.json").load(into: redis[0])
                        return try await body(migrated(redis[0].url), folder)
                    }
                }
            }
        }
    }

    /// A file of `Tests/Support/Fixtures`, as if it had been written a moment ago.
    struct Fixture {
        static let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../Support/Fixtures"
        )

        let text: String
        private let shift: Int64

        /// Moves all times, so that nothing has expired on the day of the test.
        ///
        /// - Parameter first: the fixture that was written first of those that belong together.
        init(_ name: String, with first: Fixture? = nil) throws {
            let text = try String(contentsOf: Self.folder.appending(path: name), encoding: .utf8)
            // They keep their length: 13 digits, or 16 in microseconds.
            let times = /(^|[^0-9a-f-])(1[78]\d{11})(\d{3})?(?![0-9a-f])/
            // Some are far off, such as ends; most are of the seconds in which it was written.
            let all = text.matches(of: times).compactMap { Int64($0.2) }.sorted()
            let written = all.isEmpty ? 0 : all[all.count / 3]
            let shift = first?.shift ?? Int64(Date().timeIntervalSince1970 * 1_000) - written - 10_000
            self.shift = shift
            self.text = text.replacing(times) { "\($0.1)\((Int64($0.2) ?? 0) + shift)\($0.3 ?? "")" }
        }

        static func cookie(of user: String, in store: String, version: String) throws -> String {
            let cookies = try JSONDecoder().decode(
                [String: [String: String]].self,
                from: Data(contentsOf: folder.appending(path: "\(version)/cookies.json"))
            )
            return try #require(cookies[store]?[user])
        }

        var commands: [[String]] {
            get throws { try JSONDecoder().decode([[String]].self, from: Data(text.utf8)) }
        }

        func load(into server: LocalRedisServer) throws {
            let commands = try commands
            let replies = try RawConnection(path: server.unixSocketPath).exchange(
                commands.flatMap(RawConnection.encoded),
                replyCount: commands.count
            )
            #expect(replies.allSatisfy { $0.error == nil })
        }

        func load(intoFile path: String) async throws {
            let program = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.stdin.read())"
            let running = try Executable.Running(
                program: "/usr/bin/env",
                ["python3", "-c", program, path],
                environment: Executable.environment(),
                input: text
            )
            #expect(try await running.result().errors == "")
        }
    }

#endif
