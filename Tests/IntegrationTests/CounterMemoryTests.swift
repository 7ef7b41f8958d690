// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import Redlock
import TestSupport
import Testing

struct CounterMemoryTests {
    @Test
    func onlyDefaultCountersExpireWithinMinutes() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            let week = 604_800
            for (name, options, seconds) in [
                ("default", LockOptions(), 300), ("explicit", LockOptions(counterLife: .seconds(week)), week),
                ("consecutive", LockOptions(allowsHandOver: false), week),
            ] {
                try await client.withLock(name, options: options) { _ in }
                let left = Int(try await redis[0].send("TTL", name.fenceKey) ?? "") ?? 0
                #expect((seconds - 60...seconds + 1).contains(left), "\(name)")
            }
            await client.shutdown()
        }
    }

    @Test
    func countersStayForAWeekAfterAClockStep() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            try await RedlockClient.enrolled(redis).shutdown()
            func expectRetention(of name: String, advice: String?) async throws {
                let client = try RedlockClient(nodes: redis.urls, configuration: .patient)
                try await client.withLock(name) { _ in }
                let left = Int(try await redis[0].send("TTL", name.fenceKey) ?? "") ?? 0
                #expect(advice == nil ? (1...301).contains(left) : left > 600_000)
                let finding = try await client.diagnose().nodes[0].findings.first { $0.assumption == .takesWrites }
                #expect(finding?.verdict == .pass)
                #expect(advice.map { finding?.remedy?.contains($0) == true } ?? (finding?.remedy == nil))
                await client.shutdown()
            }
            try await expectRetention(of: "a", advice: nil)
            try await redis[0].send(
                "SET",
                "redlock:high-water",
                "\(Int(Date().timeIntervalSince1970) + 3_600) 0 300000"
            )
            try await redis[0].send("DEL", "redlock:high-water-recent")
            try await expectRetention(of: "after a clock step", advice: "delete redlock:high-water on")
        }
    }

    @Test
    func raisingAnExpiredCounterToAnOldTokenDoesNotLowerIt() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            let first = try await client.withLock("a") { $0.fencingToken }
            let second = try await client.withLock("a") { $0.fencingToken }
            try await redis[0].send("DEL", "a".fenceKey)
            try await Task.sleep(for: .milliseconds(300))
            #expect(try await client.raiseFence(of: "a", toAtLeast: first) > second)
            await client.shutdown()
        }
    }

    @Test(arguments: [(60, 300), (3_600, 3_600)])
    func theLimitOfASemaphoreIsRenewedForMinutesAndNeverShortened(former: Int, expected: Int) async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            func life() async throws -> Int { Int(try await redis[0].send("TTL", "redlock:slots:a") ?? "") ?? 0 }
            try await redis[0].send("SET", "redlock:slots:a", "2", "EX", "\(former)")
            try await client.withSlot(of: "a", limit: 2) { lease in
                #expect((expected - 60...expected).contains(try await life()))
                try await redis[0].send("EXPIRE", "redlock:slots:a", "\(former)")
                try await lease.extend()
            }
            #expect((expected - 60...expected).contains(try await life()))
            await client.shutdown()
        }
    }

    @Test
    func anACLWithoutTheHighWaterMarkStillLocks() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            try await redis[0].send("ACL", "SETUSER", "default", "resetkeys", "~redlock:node", "~redlock:*:team/*")
            try await client.withLock("team/a") { _ in }
            #expect(Int(try await redis[0].send("TTL", "team/a".fenceKey) ?? "") ?? 0 > 600_000)
            await client.shutdown()
        }
    }

    @Test
    func anExtensionByOwnerTokenKeepsTheCounter() async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            let lease = try await client.acquire("a")
            try await redis[0].send("EXPIRE", "a".fenceKey, "60")
            _ = try await client.extend("a", ownerToken: lease.ownerToken, ttl: .seconds(20))
            #expect(Int(try await redis[0].send("TTL", "a".fenceKey) ?? "") ?? 0 > 240)
            await lease.release()
            await client.shutdown()
        }
    }

    @Test(arguments: [("24mb", Diagnosis.Verdict.fail), ("48mb", .pass)])
    func theDiagnosisWarnsBeforeMemoryRunsOut(limit: String, verdict: Diagnosis.Verdict) async throws {
        try await withLocalRedis(nodes: 1) { redis in
            let client = try await RedlockClient.enrolled(redis)
            try await redis[0].send("SETRANGE", "ballast", "20000000", "x")
            try await redis[0].send("CONFIG", "SET", "maxmemory", limit)
            let node = try await client.diagnose().nodes[0]
            #expect(node.hasVote)
            #expect(node.findings.first { $0.assumption == .takesWrites }?.verdict == verdict)
            await client.shutdown()
        }
    }
}
