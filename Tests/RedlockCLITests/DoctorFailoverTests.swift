// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// What `redlock doctor` says about the failover of a Sentinel group.
@Suite(.timeLimit(.minutes(5)))
struct DoctorFailoverTests {
    private func withGroup(_ body: (LocalRedisSet) async throws -> Void) async throws {
        var options = LocalRedisOptions()
        options.topology = .sentinel
        try await withLocalRedis(nodes: 3, options: options, body)
    }

    private func expect(_ code: Int32, _ text: String, _ words: String, on redis: LocalRedisSet) async throws {
        let result = try await Executable.run(words.split(separator: " ").map(String.init), redis: redis.urls)
        let all = result.output + result.errors
        #expect(result.exitCode == code && all.contains(text) && !all.contains("appendfsync"), "\(words): \(all)")
    }

    @Test
    func aBoundPassesOnlyWhileItIsEnforcedOrDeclared() async throws {
        try await withGroup { redis in
            try await expect(0, "4.0 s is derived from", "init", on: redis)
            try await expect(0, "--acknowledged-votes", "doctor", on: redis)
            try await redis[2].send("CONFIG", "SET", "min-replicas-to-write", "0")
            try await expect(
                69,
                "the replica 127.0.0.1:\(redis[2].port) lacks min-replicas-to-write 1",
                "doctor",
                on: redis
            )
            try await expect(0, "only assumed", "init --prefix assumed:", on: redis)
            try await expect(69, "UNSAFE", "doctor --prefix assumed:", on: redis)
            try await expect(0, "as declared", "init --prefix declared: --failover-bound 9s", on: redis)
            try await expect(0, "as declared", "doctor --prefix declared:", on: redis)
            try await expect(69, "without acknowledged votes", "run -n --acknowledged-votes job -- true", on: redis)
            try await expect(
                0,
                "no failover bound is needed",
                "init --prefix acknowledged: --acknowledged-votes",
                on: redis
            )
            try await redis[2].send("ACL", "SETUSER", "default", "-wait")
            try await expect(69, ":\(redis[2].port) denies WAIT", "doctor --prefix acknowledged:", on: redis)
            try await redis[2].send("ACL", "SETUSER", "default", "+wait")
            try await expect(0, "down-after-milliseconds 1500", "doctor --prefix acknowledged:", on: redis)
            try await expect(
                0,
                "only assumed",
                "init --prefix acknowledged: --update -y --no-acknowledged-votes",
                on: redis
            )
        }
    }

    @Test
    func everySentinelMustAgreeAndListItsReplicas() async throws {
        try await withGroup { redis in
            try await expect(0, "is derived from", "init", on: redis)
            let service = try #require(
                try await redis[5].send("INFO", "sentinel")?.firstMatch(of: /master0:name=([^,]+)/)
            ).1
            try await withLocalRedis(nodes: 1) { other in
                try await redis[5].send("SENTINEL", "REMOVE", "\(service)")
                try await redis[5].send("SENTINEL", "MONITOR", "\(service)", "127.0.0.1", "\(other[0].port)", "2")
                // On a busy machine, doctor itself can follow the first Sentinel that responds.
                try await eventually(within: .seconds(90)) {
                    let result = try await Executable.run(["doctor"], redis: redis.urls)
                    return result.exitCode == 69 && result.output.contains("Sentinels name 127.0.0.1:\(other[0].port)")
                }
                try await redis[5].send("ACL", "SETUSER", "default", "-sentinel")
                try await expect(69, "refuses to list", "doctor", on: redis)
            }
        }
    }

    @Test
    func theSeedsMustBelongToOneCluster() async throws {
        var options = LocalRedisOptions()
        options.topology = .cluster
        try await withLocalRedis(nodes: 3, options: options) { [options] one in
            try await withLocalRedis(nodes: 3, options: options) { other in
                for redis in [one, other] { try await expect(0, "is derived from", "init", on: redis) }
                // The ACL of 0.3.0.
                for primary in await one.primaries() + other.primaries() {
                    try await primary.send("ACL", "SETUSER", "default", "-cluster|nodes")
                }
                let url = "redis+cluster://127.0.0.1:\(one[0].port)?addr=127.0.0.1:\(other[0].port)"
                let result = try await Executable.run(["doctor"], redis: [url])
                #expect(result.exitCode == 69 && result.output.contains("belongs to another cluster"), "\(result)")
                try await expect(0, "+cluster|nodes", "doctor", on: one)

                let id = try #require(try await one[0].send("CLUSTER", "MYID"))
                for server in other.servers { await server.kill() }
                try "\(id) :0@0 myself,master - 0 0 1 connected 0-16383\nvars currentEpoch 1 lastVoteEpoch 0\n"
                    .write(toFile: other[0].directory + "/nodes.conf", atomically: true, encoding: .utf8)
                try await other[0].start()
                try await eventually("doctor recognises a clone", within: .seconds(60)) {
                    try await Executable.run(["doctor"], redis: [url]).output.contains("belongs to another cluster")
                }
            }
        }
    }

    @Test
    func aLostReplicaStillCountsAndGetsNoAdviceThatBlocksAFailover() async throws {
        try await withGroup { redis in
            try await expect(0, "is derived from", "init", on: redis)
            try await expect(0, "no failover bound", "init --prefix acknowledged: --acknowledged-votes", on: redis)
            await redis[2].kill()
            try await expect(1, "need two replicas", "init --prefix late: --acknowledged-votes", on: redis)
            try await expect(0, "only assumed", "init --prefix late:", on: redis)
            try await expect(0, "too few replicas remain", "init --prefix declared: --failover-bound 9s", on: redis)
            try await expect(0, "writable for 4.0 s", "init --prefix short: --failover-bound 1s", on: redis)
            for sentinel in 3...4 { try await redis[sentinel].send("SENTINEL", "RESET", "*") }
            try await expect(69, "SENTINEL RESET", "doctor", on: redis)
            try await withLocalRedis(nodes: 1) { chained in
                try await chained[0].send("REPLICAOF", "127.0.0.1", "\(redis[1].port)")
                try await eventually { try await redis[1].send("INFO", "replication")?.contains("slave0:") == true }
                try await expect(69, "disconnected (1 of 3)", "doctor --prefix acknowledged:", on: redis)
            }
        }
    }
}
