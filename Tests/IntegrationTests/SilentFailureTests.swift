// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Redlock
import RedlockTesting
import TestSupport
import Testing

#if SQLite
    import ResourceAllocation
#endif

/// Failures that no retry ends, and waits that take long, are reported.
@Suite(.timeLimit(.minutes(3)))
struct SilentFailureTests {
    @Test(arguments: [
        ("app:wrong", ["~*", "&*", "+@all"]), ("app:secret", ["~*", "&*", "+@all", "-evalsha", "-eval"]),
        ("app:secret", ["~*", "&*", "+@all", "-set"]), ("app:secret", ["~other:*", "&*", "+@all"]),
    ])
    func aDenialIsNotTransient(credentials: String, rules: [String]) async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            for server in redis.servers {
                _ = try await server.send("ACL", "SETUSER", "app", "on", ">secret")
                for rule in rules { _ = try await server.send("ACL", "SETUSER", "app", rule) }
            }
            let nodes = redis.servers.map { "redis://\(credentials)@127.0.0.1:\($0.port)" }
            let client = try RedlockClient(nodes: nodes, configuration: .patient)
            let error = await #expect(throws: RedlockError.self) { try await client.tryAcquire("a") }
            #expect(error?.code == .quorumUnavailable && error?.isTransient == false, "\(String(describing: error))")
            #expect(error?.isPermanent == false, "an operator can fix it")
            await client.shutdown()
        }
    }

    @Test
    func anOutageIsTransientAlthoughOneNodeDenies() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls)
            await redis[1].kill()
            let nodes = ["redis://app:wrong@127.0.0.1:\(redis[0].port)", redis[1].url, redis[2].url]
            let client = try RedlockClient(nodes: nodes, configuration: .patient)
            let error = await #expect(throws: RedlockError.self) { try await client.tryAcquire("a") }
            #expect(error?.isTransient == true)
            await client.shutdown()
        }
    }

    @Test
    func aWaitForAQuarantineIsLoggedOnce() async throws {
        try await withLocalRedis(nodes: 3) { redis in
            var configuration = RedlockConfiguration.patient
            configuration.maximumTTL = .seconds(2)
            let log = RecordedLog()
            let client = try RedlockClient(nodes: redis.urls, configuration: configuration, logger: log.logger)
            try await withThrowingDiscardingTaskGroup { group in
                for name in ["a", "b", "c"] {
                    group.addTask { try await client.withLock(name, options: LockOptions(ttl: .seconds(2))) { _ in } }
                }
            }
            let lines = log.lines(containing: "wait until a quarantine ends")
            #expect(lines.count == 1 && lines[0].contains("\"until\": 20") && lines[0].contains("record"), "\(lines)")
            await client.shutdown()
        }
    }

    #if SQLite
        @Test
        func aDroppedClaimLapsesWithAWarning() async throws {
            let (locks, log) = (try await InMemoryLocks(), RecordedLog())
            let (client, rival) = (locks.makeClient(logger: log.logger), locks.makeClient())
            let pool = try await ResourcePool("lab", in: locks.makeDatabase(), redlock: client)
            try await pool.define([UnitDefinition("slot", kind: "ci", protectedBy: .processGroup, needsCleaning: false)]
            )
            let name = try #require(try await pool.tryClaim(UnitRequest("ci"))?.lease.resource)
            try await eventually { log.lines(containing: "dropped without being released").count == 1 }
            #expect(try await rival.inspect(name).isHeld, "its work may still run")
            await locks.advance(by: .seconds(60))
            #expect(try await !rival.inspect(name).isHeld)
        }
    #endif
}
