// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import RedlockTesting
import TestSupport
import Testing

@testable import Redlock

@Suite
struct LockListTests {
    @Test
    func scansEachNodeOnceForAllKindsOfLock() async throws {
        try await Layout.three.withClient { client, redis in
            let leases = [
                try await client.acquire("gpu", renewal: .automatic),
                try await client.acquire("lab:gpu", renewal: .automatic),
                try await client.acquireSlot(of: "gpu", limit: 2, renewal: .automatic),
            ]
            for (pattern, scanCount) in [("gpu", 0), ("gp?", 1)] {
                try await redis.resetStatistics()
                #expect(try await client.locks(matching: pattern).map(\.title) == ["gpu", "gpu slot 0"])
                let scans = try await redis.servers.asyncMap { try await $0.commandCalls()["scan"] ?? 0 }
                #expect(scans.max() == scanCount)
            }
            #expect(try await client.locks(matching: "*[b]:?pu").map(\.title) == ["lab:gpu"])
            for lease in leases { await lease.release() }
        }
    }

    @Test
    func listsManyNamesOfTheGreatestLength() async throws {
        try await Layout.three.withClient { client, _ in
            let names = (1_000..<1_200).map { String(repeating: "x", count: 508) + "\($0)" }
            var leases: [Lease<Fenced>] = []
            for name in names { leases.append(try await client.acquire(name, renewal: .automatic)) }
            #expect(try await client.locks().map(\.resource) == names)
            for lease in leases { await lease.release() }
        }
    }
}
