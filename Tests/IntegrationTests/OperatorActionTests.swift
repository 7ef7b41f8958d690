// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import LockCore
import RedisTransport
import TestSupport
import Testing

@testable import Redlock

/// One holder and rising tokens, after an operator has changed the servers or the set.
///
/// Each step has a new client, so that only the records on the servers can protect it.
@Suite(.serialized)
struct OperatorActionTests {
    private let durable = LocalRedisOptions(persistence: .appendOnlyAlways)
    private let fence = FencingToken(rawValue: 4_000_000_000_000_000)

    // MARK: Durability

    /// The control for the tests below: without the action, a restart costs neither the vote nor the lock.
    @Test
    func durableServerKeepsItsVoteAndItsLocks() async throws {
        try await withLocalRedis(nodes: 1, options: durable) { redis in
            try await enrol(redis.urls)
            _ = try await hold("payroll", on: redis.urls)
            for round in 0..<2 {
                await redis[0].kill()
                try await redis[0].restart()
                _ = try await hold("other-\(round)", on: redis.urls)
                #expect(await refusal(of: "payroll", on: redis.urls)?.code == .timedOut)
            }
        }
    }

    @Test(arguments: [("appendonly", "no"), ("appendfsync", "everysec"), ("no-appendfsync-on-rewrite", "yes")])
    func noLockIsGrantedUnderAStaleClaimOfDurability(setting: String, value: String) async throws {
        try await withLocalRedis(nodes: 1, options: durable) { redis in
            try await enrol(redis.urls)
            try await withClient(redis.urls) { client in
                try await client.withLock("payroll") { _ in }
                try await redis[0].send("CONFIG", "SET", setting, value)
                // A connected client must not wait for its next inspection.
                let error = await #expect(throws: RedlockError.self) {
                    try await client.acquire("payroll", options: .once)
                }
                #expect(error?.code == .quorumUnavailable)
            }
            let error = try #require(await refusal(of: "payroll", on: redis.urls))
            #expect("\(error)".contains(setting == "appendonly" ? "append-only file was disabled" : "no longer syncs"))
        }
    }

    @Test(arguments: [true, false])
    func laggingReplicaThatRestartsAsPrimaryIsQuarantined(isEnrolledFirst: Bool) async throws {
        var options = durable
        options.extraConfiguration = ["repl-diskless-sync-delay 0"]
        try await withLocalRedis(nodes: 2, options: options) { redis in
            let (primary, replica) = ([redis[0].url + "#main"], [redis[1].url + "#main"])
            if isEnrolledFirst { try await enrol(primary) }
            try await redis[1].send("REPLICAOF", "127.0.0.1", "\(redis[0].port)")
            try await eventually {
                let information = try await redis[1].send("INFO") ?? ""
                return ["link_status:up", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0"].allSatisfy {
                    information.contains($0)
                }
            }
            if !isEnrolledFirst { try await enrol(primary) }
            try await eventually { try await redis[1].send("EXISTS", "redlock:node") == "1" }
            await redis[1].stop()
            if isEnrolledFirst {
                _ = try await hold("payroll", on: primary)
            } else {
                #expect(await refusal(of: "payroll", on: primary)?.code == .quorumUnavailable)
            }
            await redis[0].kill()
            try await redis[1].restart()
            #expect(try await redis[1].send("EXISTS", "payroll".lockKey) == "0")
            #expect(await refusal(of: "payroll", on: replica)?.code == .quorumUnavailable)
            #expect(try await record(of: redis[1]).reason == .restarted)
        }
    }

    @Test(arguments: [true, false])
    func uptimeCountsOnlyIfItIsTrusted(isTrusted: Bool) async throws {
        try await withLocalRedis(nodes: 1) { redis in
            try await enrol(redis.urls)
            try await redis[0].send("SAVE")
            try await redis[0].restart()
            try await eventually { redis[0].uptime ?? .zero > .seconds(4) }
            let trust: (inout RedlockConfiguration) -> Void = { $0.trustsServerUptime = isTrusted }
            try await withClient(redis.urls, with: trust) { client in
                _ = try? await client.tryAcquire("nightly")
            }
            let record = try await record(of: redis[0])
            #expect(record.reason == .restarted)
            #expect((record.quarantineMilliseconds < 30_000) == isTrusted)
        }
    }

    // MARK: Changes of the set

    @Test
    func quarantineSurvivesAnotherUpdateAndRestarts() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await enrol([redis[0].url], maximumTTL: .seconds(3_600))
            for _ in 0..<2 { #expect(try await update(redis.urls) > .seconds(3_500)) }
            for (server, data) in zip(redis.servers, [LocalRedisServer.Data.kept, .kept, .emptied]) {
                try await server.send("SAVE")
                try await server.restart(data)
            }
            #expect(await refusal(of: "archive", on: redis.urls)?.code == .quorumUnavailable)
            for server in redis.servers {
                let record = try await record(of: server)
                #expect(record.reason != .requested)
                #expect(record.quarantineMilliseconds > 3_500_000)
            }
        }
    }

    @Test
    func interruptedGrowthCanBeRepeated() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await enrol([redis[0].url])
            _ = try await update(redis.urls)
            for server in redis.servers.dropFirst() { try await server.send("DEL", "redlock:node") }
            _ = try await update(redis.urls)
            for server in redis.servers { #expect(try await record(of: server).members.count == 3) }
        }
    }

    /// The control empties all servers at once.
    @Test(arguments: [true, false])
    func raisedFenceSurvivesTheReplacementOfEveryServer(isOneAtATime: Bool) async throws {
        try await withLocalRedis(nodes: 3) { redis in
            let brief: (inout RedlockConfiguration) -> Void = { $0 = .briefQuarantine }
            try await enrol(redis.urls, maximumTTL: .seconds(2))
            _ = try await withClient(redis.urls, with: brief) {
                try await $0.raiseFence(of: "yearly", toAtLeast: fence)
            }
            for server in redis.servers where !isOneAtATime { try await server.restart(.emptied) }
            for server in redis.servers {
                if isOneAtATime { try await server.restart(.emptied) }
                try await withClient(redis.urls, with: brief) { client in
                    try await client.withLock("other", options: .brief) { _ in }
                    try await eventually { try await server.send("EXISTS", "redlock:node") == "1" }
                }
            }
            let token = try await withClient(redis.urls, with: brief) { client in
                try await client.withLock("yearly", options: .brief) { $0.fencingToken }
            }
            #expect((token > fence) == isOneAtATime)
        }
    }

    @Test
    func addedServersGetARaisedFence() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await enrol([redis[0].url])
            _ = try await withClient([redis[0].url]) { try await $0.raiseFence(of: "ledger", toAtLeast: fence) }
            let last = try await hold("ledger", on: [redis[0].url])
            _ = try await update(redis.urls)
            for server in redis.servers {
                #expect(try await server.bucket(of: "ledger") >= last.rawValue)
            }
        }
    }

    @Test
    func strayRecordCostsOneVote() async throws {
        try await withLocalRedis(nodes: 5) { redis in
            try await enrol(redis.urls)
            try await redis[4].restart(.emptied)
            _ = await refusal(of: "smoke-test", on: [redis[4].url])
            #expect(try await record(of: redis[4]).members.count == 1)
            for index in 0..<5 { _ = try await hold("invoices-\(index)", on: redis.urls) }
            let diagnosis = try await withClient(redis.urls) { try await $0.diagnose() }
            #expect(diagnosis.nodes.map(\.hasVote) == [true, true, true, true, false])
            #expect(diagnosis.nodes[4].reason?.contains("delete redlock:node") == true)
        }
    }

    /// Empty servers do not outvote a record, even if they are the majority of the list.
    @Test
    func wrongListEnrolsNothing() async throws {
        try await withLocalRedis(nodes: 5) { redis in
            try await enrol(Array(redis.urls.prefix(3)))
            #expect(await refusal(of: "invoices", on: Array(redis.urls.suffix(3)))?.code == .quorumUnavailable)
            for server in redis.servers.suffix(2) { #expect(try await server.send("DBSIZE") == "0") }
        }
    }

    // MARK: Steps

    private func configuration(maximumTTL: Duration = .seconds(30)) -> RedlockConfiguration {
        var configuration = RedlockConfiguration()
        (configuration.maximumTTL, configuration.nodeTimeout) = (maximumTTL, min(.seconds(1), maximumTTL / 10))
        return configuration
    }

    private func enrol(_ nodes: [String], maximumTTL: Duration = .seconds(30)) async throws {
        try await RedlockClient.enrolNewSet(nodes: nodes, configuration: configuration(maximumTTL: maximumTTL))
    }

    private func update(_ nodes: [String]) async throws -> Duration {
        try await RedlockClient.updateSet(
            endpoints: nodes.map { try RedisEndpoint(url: $0) },
            configuration: configuration()
        )
    }

    private func withClient<Value>(
        _ nodes: [String],
        with change: (inout RedlockConfiguration) -> Void = { _ in },
        do body: (RedlockClient) async throws -> Value
    ) async throws -> Value {
        var configuration = configuration()
        change(&configuration)
        let client = try RedlockClient(nodes: nodes, configuration: configuration, logger: .tracing)
        do {
            let value = try await body(client)
            await client.shutdown()
            return value
        } catch {
            await client.shutdown()
            throw error
        }
    }

    /// Acquires a lock without waiting, and leaves it held for 30 s.
    private func hold(_ name: String, on nodes: [String]) async throws -> FencingToken {
        try await withClient(nodes) { client in
            let lease = try await client.acquire(name, options: LockOptions(ttl: .seconds(30), wait: .never))
            await lease.detach()
            return lease.fencingToken
        }
    }

    private func refusal(of name: String, on nodes: [String]) async -> RedlockError? {
        await #expect(throws: RedlockError.self) { try await hold(name, on: nodes) }
    }

    private func record(of server: LocalRedisServer) async throws -> NodeRecord {
        let text = try await server.send("GET", "redlock:node")
        return try #require(NodeRecord(text: text ?? ""))
    }
}
