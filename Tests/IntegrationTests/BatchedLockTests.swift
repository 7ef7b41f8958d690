// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Redlock
import TestSupport
import Testing

/// Tasks of one client that ask at the same moment share the calls of scripts, and nothing else.
@Suite(.serialized, .timeLimit(.minutes(1)))
struct BatchedLockTests {
    /// What became of each name; all are asked for in one tick of the loop.
    private func outcomes(_ names: [String], of client: some LockClient) async -> [String: String] {
        await withTaskExecutorPreference(client.taskExecutor) {
            await withTaskGroup(of: (String, String).self) { group in
                for name in names {
                    group.addTask {
                        do {
                            guard let lease = try await client.tryAcquire(name) else { return (name, "held") }
                            await lease.release()
                            return (name, "granted")
                        } catch { return (name, "failed") }
                    }
                }
                return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
            }
        }
    }

    @Test
    func whatStandsInTheWayOfOneLockDoesNotTouchTheOthers() async throws {
        try await Layout.one.withClient { client, redis in
            let other = try await RedlockClient.connected(to: redis)
            let (held, share) = (try await other.acquire("held"), try await other.acquire("shared", mode: .shared))
            _ = try await redis[0].send("HSET", .tokensKey, "broken".bucketField, "\(1 << 53)")
            let free = (0..<40).map { "free \($0)" }
            var expected = ["held": "held", "shared": "held", "broken": "failed"]
            for name in free { expected[name] = "granted" }
            for _ in 0..<3 {
                try await redis.resetStatistics()
                #expect(await outcomes(Array(expected.keys), of: client) == expected)
            }
            let calls = try await redis[0].commandCalls()
            #expect((calls["evalsha"] ?? 0) + (calls["eval"] ?? 0) < free.count, "alone they take two each: \(calls)")
            #expect(try await client.locks().map(\.resource) == ["held", "shared"])
            await held.release()
            await share.release()
            await other.shutdown()
        }
    }

    @Test
    func nameThatTheUserMayNotLockDoesNotFailTheOthers() async throws {
        try await Layout.one.withClient { client, redis in
            _ = try await redis[0].send(
                "ACL",
                "SETUSER",
                "default",
                "resetkeys",
                "~redlock:node",
                "~redlock:tokens",
                "~redlock:*:app/*"
            )
            let expected = ["app/a": "granted", "other/b": "failed", "app/c": "granted"]
            #expect(await outcomes(Array(expected.keys), of: client) == expected)
        }
    }

    @Test
    func plainReleasesShareACallAndDeleteOnlyTheirOwnKeys() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try CompatibleRedlockClient(nodes: redis.urls, configuration: .patient)
            let names = ["taken over", "list", "gone"] + (0..<40).map { "own \($0)" }
            let leases = try await names.asyncMap {
                try await client.acquire($0, options: LockOptions(ttl: .seconds(30)))
            }
            _ = try await redis[0].send("SET", "taken over", "another")
            _ = try await redis[0].send("DEL", "list", "gone")
            _ = try await redis[0].send("RPUSH", "list", "data")
            try await redis.resetStatistics()
            await withTaskExecutorPreference(client.taskExecutor) {
                await withDiscardingTaskGroup { group in
                    for lease in leases { group.addTask { await lease.release() } }
                }
            }
            #expect(try await redis[0].commandCalls()["evalsha", default: 0] < names.count / 2)
            #expect(leases.filter { $0.releaseOutcome != .released }.map(\.resource) == ["taken over", "list", "gone"])
            #expect(leases.prefix(3).allSatisfy { $0.releaseOutcome == .lost })
            #expect(try await redis[0].send("EXISTS", "taken over", "list") == "2")
            #expect(try await redis[0].send("DBSIZE") == "2")
            await client.shutdown()
        }
    }

    @Test
    func plainLocksAreReleasedOnANodeOfACluster() async throws {
        var options = LocalRedisOptions()
        options.extraConfiguration = ["cluster-enabled yes"]
        try await withLocalRedis(nodes: 1, options: options) { redis in
            _ = try await redis[0].send(["CLUSTER", "ADDSLOTS"] + (0..<16_384).map { "\($0)" })
            try await eventually { try await redis[0].send("CLUSTER", "INFO")?.contains("cluster_state:ok") == true }
            let client = try CompatibleRedlockClient(nodes: redis.urls, configuration: .patient)
            #expect(Set(await outcomes((0..<20).map { "name \($0)" }, of: client).values) == ["granted"])
            #expect(try await redis[0].send("INFO", "errorstats")?.contains("CROSSSLOT") == true)
            #expect(try await redis[0].send("DBSIZE") == "0")
            await client.shutdown()
        }
    }

    /// The token of a holder is also the term of a leader.
    @Test
    func refusedAttemptLeavesTheTokenOfTheHolderAsItIs() async throws {
        try await Layout.one.withClient { client, redis in
            let lease = try await client.acquire("leader", options: LockOptions(allowsHandOver: false))
            let other = try await RedlockClient.connected(to: redis)
            #expect(await outcomes(["leader", "free"], of: other) == ["leader": "held", "free": "granted"])
            #expect(try await other.inspect("leader").holderFencingToken == lease.fencingToken)
            #expect(try await redis[0].bucket(of: "leader") == lease.fencingToken.rawValue)
            await lease.release()
            await other.shutdown()
        }
    }
}
