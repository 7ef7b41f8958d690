// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import Foundation
    import InventoryManagement
    import LocalRedis
    import Redlock
    import TaskScheduling
    import TestSupport
    import Testing

    @testable import FencedStorage
    @testable import RedlockCLI

    /// `redlock doctor --store`.
    @Suite(.timeLimit(.minutes(2)))
    struct DoctorStoreTests {
        /// The checks that do not pass, each with its verdict.
        private func problems(of store: String) async throws -> [String] {
            let result = try await Executable.run(["doctor", "--json", "--store", store])
            let checks = try #require(
                (try result.object()["stores"] as? [[String: Any]])?.first?["checks"] as? [[String: Any]]
            )
            let problems = checks.filter { $0["verdict"] as? String != "pass" }.map {
                "\($0["check"] ?? "") \($0["verdict"] ?? "")"
            }
            #expect(result.exitCode == (problems.contains { $0.hasSuffix("fail") } ? 69 : 0))
            return problems
        }

        @Test
        func postgreSQL() async throws {
            try await withPostgreSQL(settings: []) { server in
                let database = try await PostgreSQLDatabase(server.url)
                _ = try await Inventory(database)
                #expect(try await problems(of: server.address) == [])
                let text = try await Executable.run(
                    ["doctor", "--stores"],
                    environment: ["REDLOCK_STOCK": server.address]
                ).output
                #expect(text.contains(", with stock") && text.contains("stock 3"))

                try await database.run("ALTER TABLE stock_holds SET UNLOGGED")
                #expect(try await problems(of: server.address) == ["durability fail"])
                try await database.run("ALTER TABLE stock_holds SET LOGGED")
                try await database.run("UPDATE schema_versions SET version = 99")
                #expect(try await problems(of: server.address) == ["schemas fail"])
                try await database.run("ALTER ROLE redlock SET synchronous_commit = off")
                #expect(try await problems(of: server.address) == ["durability fail", "schemas fail"])
            }
            #expect(try await problems(of: "postgresql://127.0.0.1:1/none") == ["answers fail"])
        }

        @Test
        func redisCluster() async throws {
            var options = LocalRedisOptions()
            options.topology = .cluster
            try await withLocalRedis(nodes: 3, options: options) { redis in
                let found = try await problems(of: redis.urls[0] + "&allow-data-loss=true")
                #expect(found == ["durability unknown", "failover unknown"])
            }
        }

        @Test
        func redis() async throws {
            try await withLocalRedis(nodes: 2, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
                let (server, url) = (redis[0], redis[0].url)
                #expect(try await problems(of: url) == [])
                _ = try await server.send("CONFIG", "SET", "appendfsync", "everysec")
                _ = try await server.send("CONFIG", "SET", "maxmemory", "1gb")
                _ = try await server.send("CONFIG", "SET", "maxmemory-policy", "volatile-lru")
                #expect(try await problems(of: url) == ["durability fail", "eviction fail"])
                // A ledger has no keys that expire.
                _ = try await ScheduleLedger.redis(url)
                #expect(try await problems(of: url) == ["durability fail"])
                _ = try await server.send("SET", "schedule-ledger/layout", "4")
                #expect(try await problems(of: url) == ["durability fail", "schemas fail"])

                _ = try await redis[1].send("CONFIG", "SET", "min-replicas-to-write", "1")
                #expect(try await problems(of: redis[1].url) == ["primary fail"])
                _ = try await redis[1].send("CONFIG", "SET", "min-replicas-to-write", "0")
                #expect(
                    try await Executable.run(["doctor", "--store", redis[1].url + "/1"], redis: redis.urls).exitCode
                        == 69
                )
                try await RedlockClient.enrolNewSet(nodes: [redis[1].url])
                _ = try await redis[1].send("REPLICAOF", "127.0.0.1", "1")
                #expect(try await problems(of: redis[1].url) == ["primary fail", "separation fail"])
            }
        }

        @Test
        func filesAreLookedAtAndLeftAsTheyAre() async throws {
            try await withFolder { folder in
                let (empty, text) = (folder.appending(path: "empty"), folder.appending(path: "text"))
                try Data().write(to: empty)
                try Data("This is no database, though it is long enough for its header.".utf8).write(to: text)
                chmod(empty.path, 0o600)
                // The folder of the tests may be in memory.
                #expect(
                    try await problems(of: "sqlite:\(empty.path)").allSatisfy {
                        $0 == "durability fail" || $0 == "localDisk unknown"
                    }
                )
                #expect(try await problems(of: "sqlite:\(text.path)") == ["answers fail"])
                #expect(try await problems(of: "sqlite:\(folder.path)/missing") == ["answers fail"])
                #expect(try Data(contentsOf: empty).isEmpty)
                #expect(try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted() == ["empty", "text"])
            }
        }

        @Test(arguments: [
            ("/srv/a.db", nil), ("/srv/my share/a.db", "localDisk"), ("/srv/my shares.db", nil),
            ("/run/a.db", "durability"),
        ])
        func fileSystemsThatWillNotDo(_ path: String, _ failure: String?) {
            let mounts = "/dev/vda / ext4 rw 0 0\nnas:/x /srv/my\\040share nfs4 rw 0 0\ntmpfs /run tmpfs rw 0 0\n"
            let findings = StoreDiagnosis.findings(fileSystem: StoreDiagnosis.fileSystem(of: path, in: mounts))
            #expect(findings.first { $0.verdict != .pass }?.need.rawValue == failure)
        }

        @Test(.enabled(if: isAllowedToUnshare, "needs the right to create namespaces"))
        func aFullDiskMakesSQLiteUnusable() async throws {
            let script = """
                mount -t tmpfs -o size=4m none /mnt && $REDLOCK stock init --store sqlite:/mnt/a.db >/dev/null || exit
                check() { $REDLOCK doctor --store sqlite:/mnt/a.db 2>&1 | grep -c 'disk is full'; }
                check
                head -c 3300000 /dev/zero >/mnt/filler
                check
                """
            let result = try await Executable.shell(
                #"unshare -m sh -c "$SCRIPT""#,
                redis: [],
                environment: ["SCRIPT": script]
            )
            #expect(result.output == "0\n1\n", "\(result)")
        }

        @Test
        func standbys() {
            func verdicts(_ facts: StoreDiagnosis.PostgreSQLFacts) -> [Diagnosis.Verdict] {
                StoreDiagnosis.findings(facts).map(\.verdict)
            }
            #expect(verdicts(.init(waitsForStandby: true, missingStandbyCount: 1)) == [.pass, .pass, .fail])
            #expect(["a, b", "2 (a, b)", "ANY 3 (*)", "s2"].map(StoreDiagnosis.requiredStandbyCount) == [1, 2, 3, 1])
            #expect(verdicts(.init(isStandby: true)) == [.pass, .fail, .pass])
            #expect(verdicts(.init(standbyCount: 1)) == [.pass, .pass, .unknown])
            #expect(verdicts(.init(standbyCount: 1, waitsForStandby: true)) == [.pass, .pass, .pass])
        }

        /// A slow answer is no wrong clock.
        @Test(arguments: [(100, false), (130, false), (190, true), (40, true)])
        func clocks(_ second: Int64, _ isWrong: Bool) {
            func time(_ second: Int64) -> UnixTime { UnixTime(milliseconds: second * 1_000) }
            #expect(
                (StoreDiagnosis.clock(time(second), readBetween: time(100), and: time(130)).verdict == .fail) == isWrong
            )
        }
    }

#endif
