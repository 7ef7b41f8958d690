// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Redlock
import TestSupport
import Testing

struct ServerMemoryTests {
    @Test
    func freshNamesLeaveNoKeysAndBoundedBuckets() async throws {
        try await Layout.one.withClient { client, redis in
            try await withThrowingDiscardingTaskGroup { group in
                for task in 0..<64 {
                    group.addTask {
                        for number in 0..<160 { await (try await client.acquire("order \(task)/\(number)")).release() }
                    }
                }
            }
            let keys = try #require(try await redis[0].send("KEYS", "*")).split(separator: "\n")
            #expect(keys.sorted() == ["redlock:node", "redlock:tokens"])
            // 10,240 names fill nine tenths of the buckets; three fields are no buckets.
            let fieldCount = Int(try await redis[0].send("HLEN", .tokensKey) ?? "") ?? 0
            #expect((3_500...TokenBuckets.count + 3).contains(fieldCount))
            #expect(Int(try await redis[0].send("MEMORY", "USAGE", .tokensKey, "SAMPLES", "0") ?? "") ?? .max < 350_000)
            // Redis searches the compact encoding linearly.
            #expect(try await redis[0].send("OBJECT", "ENCODING", .tokensKey) == "hashtable")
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
