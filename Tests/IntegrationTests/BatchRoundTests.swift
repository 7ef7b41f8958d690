// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import TestSupport
import Testing

@testable import Redlock

/// What happens to one call of a batch happens to no other, while one round decides them or they hold claims.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct BatchRoundTests {
    private typealias Call = Task<Lease<Fenced>, any Error>

    private let names = (0..<6).map { "name \($0)" }

    /// Runs the body while the calls for all names are in a joint attempt, which the frozen servers do not answer.
    private func withJointAttempt(
        first: LockOptions = .lasting,
        others: LockOptions = .lasting,
        _ body: (RedlockClient, LocalRedisSet, [Call]) async throws -> Void
    ) async throws {
        try await Layout.three.withClient(configuration: .lasting) { client, redis in
            for server in redis.servers { try await server.pause() }
            let calls = await client.acquireInOneTick(names.map { ($0, $0 == names[0] ? first : others) })
            try await eventually("a joint attempt") { await memberCount(of: client) == names.count }
            try await body(client, redis, calls)
        }
    }

    private func memberCount(of client: RedlockClient) async -> Int {
        await client.engine.onLoop {
            $0.locks.uncontended.values.count {
                if case .batched(let batch, _) = $0.state { batch.count > 1 } else { false }
            }
        }
    }

    private func waiterCount(of name: String, _ client: RedlockClient) async -> Int {
        await client.engine.onLoop { $0.locks.contended[.exclusive(ResourceName(name))]?.queue.count ?? 0 }
    }

    private func resume(_ redis: LocalRedisSet) async throws {
        for server in redis.servers where server.isRunning { try await server.resume() }
    }

    /// Releases the leases of the calls, and expects that nothing remains on the servers or in the client.
    private func finish(_ calls: some Sequence<Call>, _ client: RedlockClient, _ redis: LocalRedisSet) async throws {
        for call in calls {
            let lease = try await call.value
            #expect(lease.isValid)
            await lease.release()
            #expect(lease.releaseOutcome == .released)
        }
        try await eventually("no lock remains") { try await redis.hasNoLocks() }
        try await eventually("no claim or line remains") {
            await client.engine.onLoop { $0.locks.uncontended.isEmpty && $0.locks.contended.isEmpty }
        }
    }

    // MARK: During the attempt

    @Test
    func aSecondWaiterQueuesBehindAMember() async throws {
        try await withJointAttempt { client, redis, calls in
            let second = Task { try await client.acquire(names[0], options: .lasting) }
            try await eventually { await waiterCount(of: names[0], client) == 2 }
            #expect(await memberCount(of: client) == names.count - 1)
            try await resume(redis)
            let first = try await calls[0].value
            #expect(await waiterCount(of: names[0], client) == 1)
            await first.release()
            #expect(try await second.value.fencingToken > first.fencingToken)
            try await finish(calls.dropFirst() + [second], client, redis)
        }
    }

    @Test
    func aCancelledMemberLeavesNoLock() async throws {
        try await withJointAttempt { client, redis, calls in
            calls[0].cancel()
            await #expect(throws: CancellationError.self) { try await calls[0].value }
            #expect(await memberCount(of: client) == names.count - 1)
            try await resume(redis)
            try await finish(calls.dropFirst(), client, redis)
        }
    }

    /// The wait is extended to one node timeout.
    @Test
    func aMemberWhoseWaitEndsLeavesNoLock() async throws {
        try await withJointAttempt(first: .lasting(wait: .atMost(.milliseconds(1)))) { client, redis, calls in
            await #expect(throws: RedlockError.self) { try await calls[0].value }
            try await resume(redis)
            try await finish(calls.dropFirst(), client, redis)
        }
    }

    @Test
    func aShutdownEndsEveryMemberAndLeavesNoLock() async throws {
        try await withJointAttempt { client, redis, calls in
            let shutdown = Task { await client.shutdown() }
            for call in calls {
                #expect(await #expect(throws: RedlockError.self) { try await call.value }?.code == .clientShutDown)
            }
            try await resume(redis)
            await shutdown.value
            for server in redis.servers { #expect(try await server.commandCalls()["set"] ?? 0 >= names.count) }
            try await eventually("no lock remains") { try await redis.hasNoLocks() }
        }
    }

    @Test
    func theFailureOfAMinorityFailsNoMember() async throws {
        try await withJointAttempt(first: .lasting(wait: .never), others: .lasting(wait: .never)) {
            client,
            redis,
            calls in
            await redis[0].kill()
            try await eventually("separate rounds") { await memberCount(of: client) == 0 }
            try await resume(redis)
            try await finish(calls, client, redis)
        }
    }

    @Test
    func theFailureOfAMajorityFailsEveryMemberAndLeavesNoLock() async throws {
        try await withJointAttempt(first: .lasting(wait: .never), others: .lasting(wait: .never)) {
            client,
            redis,
            calls in
            for server in redis.servers.prefix(2) { await server.kill() }
            try await resume(redis)
            for call in calls {
                #expect(await #expect(throws: RedlockError.self) { try await call.value }?.code == .quorumUnavailable)
            }
            try await finish([], client, redis)
        }
    }

    @Test
    func oneHeldNameWaitsWhileTheOthersAreGranted() async throws {
        try await Layout.three.withClient(configuration: .lasting) { client, redis in
            let other = try await RedlockClient.connected(to: redis, configuration: .lasting)
            let held = try await other.acquire(names[2], options: .lasting)
            let calls = await client.acquireInOneTick(names, options: .lasting)
            for (name, call) in zip(names, calls) where name != held.resource { _ = try await call.value }
            try await eventually { await waiterCount(of: held.resource, client) == 1 }
            #expect(await client.engine.onLoop { $0.locks.uncontended.count } == names.count - 1)
            await held.release()
            #expect(try await calls[2].value.fencingToken > held.fencingToken)
            try await finish(calls, client, redis)
            await other.shutdown()
        }
    }

    // MARK: With a lease

    /// Runs the body with leases that have no line.
    private func withClaims(_ body: (RedlockClient, LocalRedisSet, [Call]) async throws -> Void) async throws {
        var configuration = RedlockConfiguration.lasting
        configuration.handOverTime = .seconds(10)
        try await Layout.three.withClient(configuration: configuration) { client, redis in
            let calls = await client.acquireInOneTick(names, options: .lasting)
            for call in calls { try await eventually { try await redis.all(have: call.value.resource.lockKey) } }
            let counts = await client.engine.onLoop { [$0.locks.uncontended.count, $0.locks.contended.count] }
            try #require(counts == [names.count, 0])
            try await body(client, redis, calls)
        }
    }

    @Test
    func aLeaseWithoutAWaitingLineIsHandedOver() async throws {
        try await withClaims { client, redis, calls in
            let first = try await calls[0].value
            let second = Task { try await client.acquire(names[0], options: .lasting) }
            try await eventually { await waiterCount(of: names[0], client) == 1 }
            try await redis.resetStatistics()
            await first.release()
            #expect(try await second.value.fencingToken.rawValue == first.fencingToken.rawValue + 1)
            for server in redis.servers { #expect(try await server.commandCalls()["hset"] == nil) }
            try await finish(calls.dropFirst() + [second], client, redis)
        }
    }

    @Test
    func waitersThatGiveUpDoNotDisturbALeaseWithoutAWaitingLine() async throws {
        try await withClaims { client, redis, calls in
            #expect(try await client.tryAcquire(names[0], options: .lasting) == nil)
            let cancelled = Task { try await client.acquire(names[1], options: .lasting) }
            try await eventually { await waiterCount(of: names[1], client) == 1 }
            cancelled.cancel()
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            let error = await #expect(throws: RedlockError.self) {
                try await client.acquire(names[2], options: .lasting(wait: .atMost(.milliseconds(1))))
            }
            #expect(error?.code == .timedOut)
            try await finish(calls, client, redis)
        }
    }

    @Test
    func aShutdownEndsLeasesWithoutAWaitingLine() async throws {
        try await withClaims { client, redis, calls in
            await client.shutdown()
            for call in calls {
                let lease = try await call.value
                #expect(!lease.isValid)
            }
            #expect(try await !redis.hasNoLocks(), "their work may still run")
        }
    }

    @Test
    func aJointReleaseSurvivesTheFailureOfAMinority() async throws {
        try await withClaims { client, redis, calls in
            let leases = try await calls.asyncMap { try await $0.value }
            for server in redis.servers { try await server.pause() }
            let releases = await withTaskExecutorPreference(client.taskExecutor) {
                leases.map { lease in Task(executorPreference: client.taskExecutor) { await lease.release() } }
            }
            try await eventually { await client.engine.onLoop { $0.unfinished.releaseCount } == names.count }
            await redis[0].kill()
            try await resume(redis)
            for release in releases { await release.value }
            #expect(leases.allSatisfy { $0.releaseOutcome == .released })
            try await finish([], client, redis)
        }
    }
}

extension RedlockClient {
    /// Starts a call for each name, all in one tick of the loop.
    func acquireInOneTick(_ calls: [(String, LockOptions)]) async -> [Task<Lease<Fenced>, any Error>] {
        await withTaskExecutorPreference(taskExecutor) {
            calls.map { name, options in
                Task(executorPreference: taskExecutor) { try await self.acquire(name, options: options) }
            }
        }
    }

    func acquireInOneTick(_ names: [String], options: LockOptions = LockOptions()) async -> [Task<
        Lease<Fenced>, any Error
    >] {
        await acquireInOneTick(names.map { ($0, options) })
    }
}

extension RedlockConfiguration {
    /// A command can stay unanswered while a test acts.
    static var lasting: RedlockConfiguration {
        var configuration = patient
        (configuration.maximumTTL, configuration.nodeTimeout) = (.seconds(100), .seconds(4))
        return configuration
    }
}

extension LockOptions {
    /// A lock that is left behind outlasts the wait of a test.
    static let lasting = LockOptions(ttl: .seconds(100))

    static func lasting(wait: WaitPolicy) -> LockOptions { LockOptions(ttl: .seconds(100), wait: wait) }
}
