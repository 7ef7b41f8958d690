// SPDX-License-Identifier: Apache-2.0

import LeaderElection
import LocalRedis
import Logging
import Redlock
import TestSupport
import Testing

struct SetUpTests {
    @Test
    func setUpIsSafeAtEveryStart() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            var configuration = RedlockConfiguration.patient
            configuration.maximumTTL = .seconds(2)
            let (nodes, log) = (redis.urls.joined(separator: ", "), RecordedLog())
            async let other = RedlockClient.setUp(nodes: redis.urls, configuration: configuration, logger: .tracing)
            let first = try await RedlockClient.setUp(nodes: nodes, configuration: configuration, logger: log.logger)
            #expect(!log.lines(containing: "quarantine").isEmpty)
            try await other.shutdown()
            try await first.withLock("a", ttl: .seconds(2), wait: .never) { _ in }
            await first.shutdown()

            await redis[0].kill()
            let second = try await RedlockClient.setUp(nodes: nodes, configuration: configuration, logger: .tracing)
            #expect(await second.isHealthy)
            await second.shutdown()
        }
    }

    @Test
    func setUpReportsAWrongPassword() async throws {
        var options = LocalRedisOptions()
        options.extraConfiguration = ["requirepass open-sesame"]
        try await withLocalRedis(nodes: 1, options: options) { redis in
            let error = await #expect(throws: RedlockError.self) {
                try await RedlockClient.setUp(nodes: "redis://:hunter2@127.0.0.1:\(redis[0].port)", logger: .tracing)
            }
            #expect(error?.code == .quorumUnavailable && error?.isTransient == false)
        }
    }

    @Test(arguments: ["", "redis://:hunter2,more@127.0.0.1:1"])
    func aBadListIsRefusedWithoutItsPassword(list: String) {
        let error = #expect(throws: RedlockError.self) { try RedlockClient(nodes: list) }
        #expect(error?.code == .invalidConfiguration && error?.description.contains("hunter2") == false)
    }

    @Test
    func healthFollowsTheQuorum() async throws {
        try await Layout.three.withClient { client, redis in
            let elector = try LeaderElector(client, name: "idle", identity: "one") { false }
            let campaign = Task { try await elector.run { _ in } }
            defer { campaign.cancel() }
            try await eventually { await client.isHealthy && elector.isHealthy }
            for server in redis.servers.prefix(2) { try await server.pause() }
            #expect(await !client.isHealthy)
            for server in redis.servers.prefix(2) { try await server.resume() }
            try await eventually { await client.isHealthy && elector.isHealthy }
            for server in redis.servers.prefix(2) { await server.kill() }
            try await eventually { !elector.isHealthy }
            #expect(await !client.isHealthy)
        }
    }

    @Test
    func everyKindOfLockIsTakenOnlyIfAvailable() async throws {
        try await Layout.one.withClient { client, redis in
            let rival = try await RedlockClient.connected(to: redis)
            func attempts() async throws -> [Int?] {
                try await [
                    rival.withLockIfAvailable("a", ttl: .seconds(5)) { _ in 1 },
                    rival.withLockIfAvailable("a", mode: .shared) { _ in 1 },
                    rival.withLockIfAvailable(["a", "b"]) { _ in 1 },
                    rival.withSlotIfAvailable(of: "s", limit: 1) { _ in 1 },
                ]
            }
            let held = try await [client.acquire("a"), client.acquireSlot(of: "s", limit: 1)]
            #expect(try await attempts() == [nil, nil, nil, nil])
            for lease in held { await lease.release() }
            #expect(try await attempts() == [1, 1, 1, 1])
            await rival.shutdown()
        }
    }
}
