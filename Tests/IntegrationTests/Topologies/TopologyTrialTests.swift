// SPDX-License-Identifier: Apache-2.0

// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import Redlock
import TestSupport
import Testing

/// Chaos runs take minutes, so only `make trial NAME=topology` starts them.
let runsTopologyTrials = ProcessInfo.processInfo.environment["REDLOCK_TOPOLOGY_TRIAL"] == "full"

/// Real failovers and reshardings, under contention.
@Suite(.enabled(if: runsTopologyTrials))
struct TopologyTrialTests {
    enum Event { case crash, forced, partition, resharding }

    private let rounds = 20

    @Test(arguments: [LocalRedisTopology.sentinel, .cluster], [Event.crash, .forced, .partition])
    func failoversAreSafe(topology: LocalRedisTopology, event: Event) async throws {
        let tally = try await run(topology, event, rounds: rounds) {
            try RedlockClient(nodes: $0, configuration: .shortLeases)
        }
        #expect(tally.overlaps == 0 && tally.fallingTokens == 0)
    }

    @Test
    func reshardingsAreSafe() async throws {
        let tally = try await run(.cluster, .resharding, rounds: rounds / 2) {
            try RedlockClient(nodes: $0, configuration: .shortLeases)
        }
        #expect(tally.overlaps == 0 && tally.fallingTokens == 0)
    }

    @Test(arguments: [LocalRedisTopology.sentinel, .cluster])
    func theCompatibleProfileOverlaps(topology: LocalRedisTopology) async throws {
        var overlaps = 0
        for event in [Event.forced, .partition] {
            overlaps += try await run(topology, event, rounds: 10) {
                try CompatibleRedlockClient(nodes: $0, configuration: .shortLeases)
            }.overlaps
        }
        #expect(overlaps > 0)
    }

    private func run<Client: LockClient>(
        _ topology: LocalRedisTopology,
        _ event: Event,
        rounds: Int,
        connect: ([String]) throws -> Client
    ) async throws -> Contention.Tally {
        let contention = Contention(nameCount: 12, longestHoldMilliseconds: 2_000)
        var round = 0
        try await topology.withServers { redis in
            let bus = topology == .cluster && event == .partition ? try await ClusterBus(redis) : nil
            var workers: [Task<Void, Never>] = []
            defer { for worker in workers { worker.cancel() } }
            func addClient() throws {
                let client = try connect(redis.urls)
                workers.append(Task { await contention.run(on: client) })
                if workers.count > 3 { workers.remove(at: 1).cancel() }
            }
            for _ in 0..<3 { try addClient() }
            try await contention.progress()
            while round < rounds, contention.tally.value.overlaps == 0 {
                let heal = try await strike(event, redis, bus, round: round)
                // A new client reaches the new primary, while others may still use the old one.
                try addClient()
                try await Task.sleep(for: .seconds(2))
                try await heal()
                try await redis.waitUntilReplicated()
                try await contention.progress()
                round += 1
            }
        }
        let tally = contention.tally.value
        print(
            "trial: \(Client.self), \(topology), \(round) × \(event): \(tally.grants.values.reduce(0, +)) grants, \(tally.overlaps) overlaps, \(tally.fallingTokens) falling tokens, longest gap \(tally.longestGap)"
        )
        return tally
    }

    /// Returns, once another server has taken over, what ends the fault.
    private func strike(_ event: Event, _ redis: LocalRedisSet, _ bus: ClusterBus?, round: Int) async throws -> ()
        async throws -> Void
    {
        let before = await redis.primaries()
        let victim = before[round % before.count]
        var heal: () async throws -> Void = {}
        switch event {
        case .resharding:
            try await redis.migrate(partition: round % 3)
            return heal
        case .forced where redis.topology == .sentinel: try await redis.failOver()
        case .forced:
            // The replica lags by a second.
            try await victim.send("ACL", "SETUSER", "default", "-psync", "-sync")
            try await victim.send("CLIENT", "KILL", "TYPE", "replica")
            try await Task.sleep(for: .seconds(1))
            heal = { try await victim.send("ACL", "SETUSER", "default", "+@all") }
            for server in redis.servers
            where try await server.send("INFO", "replication")?.contains("master_port:\(victim.port)") == true {
                try await server.send("CLUSTER", "FAILOVER", "FORCE")
            }
        case .crash:
            await victim.kill()
            heal = { try await victim.start() }
        case .partition:
            // Only clients reach it, and under Sentinel it stays writable until it is healed, within the bound.
            try await victim.send("CONFIG", "SET", "min-replicas-to-write", "0")
            try await victim.send("ACL", "SETUSER", "default", "-psync", "-sync", "-ping", "-slaveof", "-replicaof")
            try await victim.send("CLIENT", "KILL", "TYPE", "replica")
            bus?.isolate(victim)
            heal = {
                if bus == nil { try await victim.send("CONFIG", "SET", "min-replicas-to-write", "1") }
                try await victim.send("ACL", "SETUSER", "default", "+@all")
                bus?.isolate(nil)
            }
        }
        try await eventually("a promotion", within: .seconds(60)) {
            try await Task.sleep(for: .milliseconds(100))
            return await redis.primaries().contains { !before.map(\.number).contains($0.number) }
        }
        return heal
    }
}
