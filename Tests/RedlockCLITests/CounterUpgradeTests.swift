// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import Foundation
    import Hiredis
    import LocalRedis
    import LockCore
    import Redlock
    import TestSupport
    import Testing

    /// `redlock init --update` converts the fencing counters of earlier releases to token buckets.
    @Suite(.serialized, .timeLimit(.minutes(3)))
    struct CounterUpgradeTests {
        /// Tokens ahead of the clocks, which only the conversion preserves.
        ///
        /// The mark is the lowest, because it raises every bucket.
        private struct Leads {
            private static let hour: Int64 = 3_600_000_000
            private let now = Int64(Date().timeIntervalSince1970) * 1_000_000

            var mark: Int64 { now + Self.hour }
            var slot: Int64 { now + 2 * Self.hour }
            /// The counter of this raised fence was evicted.
            var listed: Int64 { now + 3 * Self.hour }
            /// More than two pages.
            var counters: [(name: String, value: Int64)] {
                (0..<150).map { ("orders:fence:\($0)", now + 4 * Self.hour + Int64($0) * Self.hour) }
            }

            /// The last grants may have had a bare quorum, so the first node knows none of them.
            func write(to redis: LocalRedisSet) async throws {
                for server in redis.servers.dropFirst() {
                    try await server.send("SET", "redlock:high-water", "\(mark / 1_000_000) 0 300000")
                    try await server.send("SET", "redlock:slot-fence:001:gpu", "\(slot)")
                    try await server.send("ZADD", "redlock:raised-fences", "\(listed - now)", "redlock:fence:evicted")
                    try await server.send(["MSET"] + counters.flatMap { ["redlock:fence:\($0)", "\($1)"] })
                }
            }

            func expectPassed(by client: RedlockClient) async throws {
                #expect(try await client.token(of: "expired") > mark)
                #expect(try await client.token(of: "evicted") > listed)
                for (name, value) in counters { #expect(try await client.token(of: name) > value, "\(name)") }
                var slots: [Lease<Fenced>] = []
                for _ in 0..<2 {
                    slots.append(try await client.acquireSlot(of: "gpu", limit: 2, options: OldSet.options))
                }
                #expect(slots.contains { $0.slot == 1 && $0.fencingToken.rawValue > slot })
                for lease in slots { await lease.release() }
                // One raised name does not raise all others.
                #expect(try await client.token(of: "expired") < slot)
            }
        }

        private let leads = Leads()

        @Test(arguments: UpgradeTests.versionsWithCounters)
        func noTokenFalls(version: String) async throws {
            try await OldSet.with(version) { set in
                try await leads.write(to: set.redis)
                try await set.update()
                try await expectConverted(set)
            }
        }

        /// An update retires each record, fills all buckets, writes each record, and deletes the counters.
        @Test(arguments: [(1, 0), (3, 0), (3, 1), (3, 2)])
        func anInterruptedUpdateIsRepeated(retiredCount: Int, convertedCount: Int) async throws {
            try await OldSet.with("0.4.0") { set in
                try await leads.write(to: set.redis)
                let records = try await set.records()
                if convertedCount > 0 {
                    try await set.update()
                    try await leads.write(to: set.redis)
                }
                for node in convertedCount..<retiredCount {
                    let retired = try #require(NodeRecord(text: records[node])).retired(id: RecordID(bits: 7))
                    try await set.redis[node].send("SET", "redlock:node", retired.text)
                }
                if convertedCount < 2 {
                    let refused = try await set.run("run -n --ttl 2s --max-ttl 2s a -- true")
                    #expect(refused.exitCode == 69 && refused.errors.contains("init --update"), "\(refused)")
                }
                try await set.update()
                try await expectConverted(set)
            }
        }

        @Test
        func aNodeThatMissedTheUpdateIsEnrolledWhenItReturns() async throws {
            try await OldSet.with("0.4.0") { set in
                try await leads.write(to: set.redis)
                await set.redis[2].kill()
                try await set.update()
                try await set.redis[2].restart()
                #expect(try await !set.records()[2].contains("format=2"))
                let client = try await set.client()
                try await eventually("the vote of the returned node") {
                    _ = try await client.token(of: "other")
                    return try await client.diagnose().nodes[2].hasVote
                }
                #expect(try await set.records()[2].contains("cause=older_format"))
                // The only node whose own counters were converted.
                await set.redis[1].kill()
                try await leads.expectPassed(by: client)
                await client.shutdown()
            }
        }

        @Test
        func aMinorityIsNotConverted() async throws {
            try await OldSet.with("0.4.0") { set in
                let record = try await set.records()[0]
                for server in set.redis.servers.dropFirst() { await server.kill() }
                #expect(try await set.run(OldSet.updateCommand).exitCode == 69)
                #expect(try await set.redis[0].send("GET", "redlock:node") == record)
            }
        }

        @Test(arguments: ["hset", "hmget", "hgetall", "mget", "scan", "zrange"])
        func aMissingRightIsNamedBeforeAnythingChanges(command: String) async throws {
            try await OldSet.with("0.4.0") { set in
                let records = try await set.records()
                try await set.redis[2].send("ACL", "SETUSER", "default", "-\(command)")
                let refused = try await set.run(OldSet.updateCommand)
                #expect(refused.exitCode == 1 && refused.errors.contains("+\(command)"), "\(refused)")
                #expect(try await set.records() == records)
                for server in set.redis.servers { #expect(try await server.send("EXISTS", "redlock:tokens") == "0") }
                try await set.redis[2].send("ACL", "SETUSER", "default", "+\(command)")
                try await set.update()
            }
        }

        private func expectConverted(_ set: OldSet) async throws {
            #expect(try await set.records().allSatisfy { $0.contains("format=2") })
            for server in set.redis.servers {
                for pattern in ["redlock:*fence*", "redlock:high-water*"] {
                    #expect(try await server.send("KEYS", pattern) == "")
                }
            }
            let client = try await set.client()
            try await leads.expectPassed(by: client)
            await client.shutdown()
        }
    }

    /// Three durable servers with the data of an earlier release.
    struct OldSet {
        /// The records get this maximum TTL too, so that the quarantine of an update is short.
        static let options = LockOptions(ttl: .seconds(2), wait: .atMost(.seconds(30)))
        static let updateCommand = "init --update --max-ttl 2s --node-timeout 200ms"

        let redis: LocalRedisSet

        /// The nodes are known by the names that they were enrolled under.
        private var urls: [String] { (0..<3).map { "\(redis[$0].url)#127.0.0.1:740\($0 + 1)" } }

        static func with(_ version: String, _ body: (OldSet) async throws -> Void) async throws {
            try await withLocalRedis(nodes: 3, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
                let first = try Fixture("\(version)/node-1.redis.json")
                for server in redis.servers {
                    try Fixture("\(version)/node-\(server.number).redis.json", with: first).load(into: server)
                    // The files belong to the server's new folder now.
                    let folder = try await server.send("CONFIG", "GET", "dir")?.split(separator: "\n").last
                    let digest = SHA1.hexDigest(of: "\(folder ?? "")/appendonly.aof").prefix(16)
                    let record = try #require(try await server.send("GET", "redlock:node"))
                        .replacing(/files=\w+/, with: "files=\(digest)")
                        .replacing(/maximum-ttl=\d+/, with: "maximum-ttl=2000")
                    try await server.send("SET", "redlock:node", record)
                    if version == "." { try await renewHolders(on: server) }
                }
                try await body(OldSet(redis: redis))
            }
        }

        /// Gives the holders of the first fixture an hour, as the later ones have; a slow test outlasts their 30 s.
        private static func renewHolders(on server: LocalRedisServer) async throws {
            let readers = "redlock:readers:archive"
            let reader = try #require(try await server.send("ZRANGE", readers, "0", "0"))
            try await server.send("ZINCRBY", readers, "3600000", reader)
            for key in [readers, "redlock:lock:deploy"] { try await server.send("PEXPIRE", key, "3600000") }
        }

        func run(_ words: String) async throws -> Executable.Result {
            try await Executable.run(words.split(separator: " ").map(String.init), redis: urls)
        }

        func update() async throws {
            let result = try await run(Self.updateCommand)
            try #require(result.exitCode == 0, "\(result)")
        }

        func records() async throws -> [String] {
            var records: [String] = []
            for server in redis.servers { records.append(try await server.send("GET", "redlock:node") ?? "") }
            return records
        }

        /// Returns when the quarantine has ended.
        func client() async throws -> RedlockClient {
            var configuration = RedlockConfiguration(nodeTimeout: .milliseconds(200))
            (configuration.maximumTTL, configuration.awaitsNeededReplies) = (.seconds(2), true)
            let client = try RedlockClient(nodes: urls, configuration: configuration)
            try await eventually("the end of the quarantine") {
                try await client.diagnose().nodes.count(where: \.hasVote) > 1
            }
            return client
        }
    }

    extension RedlockClient {
        /// The token of the next grant of a name in an ``OldSet``.
        func token(of name: String) async throws -> Int64 {
            try await withLock(name, options: OldSet.options) { $0.fencingToken.rawValue }
        }
    }

#endif
