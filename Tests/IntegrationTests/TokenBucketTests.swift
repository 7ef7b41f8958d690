// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LocalRedis
import LockCore
import TestSupport
import Testing

@testable import Redlock

/// Tokens that are ahead of the clocks, so that only the buckets keep them in order.
@Suite(.serialized, .timeLimit(.minutes(2)))
struct TokenBucketTests {
    private let fence = FencingToken(rawValue: 4_000_000_000_000_000)

    /// Raises the fence of "a" on a bare quorum, the first two nodes.
    private func raiseFenceOnTwoNodes(_ client: RedlockClient, _ redis: LocalRedisSet) async throws {
        _ = try await client.raiseFence(of: "a", toAtLeast: fence)
        try await redis[2].send("HDEL", .tokensKey, "a".bucketField)
    }

    /// The token that the first and the third node grant; the second can be read, but refuses the lock.
    private func tokenWithoutSecondNode(_ client: RedlockClient, _ redis: LocalRedisSet, ttl: Duration = .seconds(2))
        async throws -> FencingToken
    {
        try await redis[1].send("SET", "a".lockKey, "another", "PX", "100000")
        let options = LockOptions(ttl: ttl, wait: .atMost(.seconds(30)))
        return try await client.withLock("a", options: options) { $0.fencingToken }
    }

    // MARK: Restoration

    /// The control deletes only the bucket, which no client can notice.
    @Test(arguments: [true, false])
    func deletedBucketsAreRestoredBeforeTheNodeVotes(isWholeKey: Bool) async throws {
        try await Layout.three.withClient { client, redis in
            try await raiseFenceOnTwoNodes(client, redis)
            try await redis[0].send(isWholeKey ? ["DEL", .tokensKey] : ["HDEL", .tokensKey, "a".bucketField])
            let token = try await tokenWithoutSecondNode(client, redis)
            #expect((token > fence) == isWholeKey)
        }
    }

    @Test
    func aRaisedFenceSurvivesAnOldSnapshotOnOneNode() async throws {
        try await Layout.three.withClient(configuration: .briefQuarantine) { client, redis in
            try await redis[0].send("SAVE")
            try await raiseFenceOnTwoNodes(client, redis)
            await redis[0].kill()
            try await redis[0].restart()
            #expect(try await redis[0].send("EXISTS", .tokensKey) == "1", "the snapshot was read")
            #expect(try await tokenWithoutSecondNode(client, redis) > fence)
        }
    }

    @Test
    func aFenceMustReachEveryNode() async throws {
        try await Layout.three.withClient { client, redis in
            await redis[2].kill()
            let error = await #expect(throws: RedlockError.self) {
                try await client.raiseFence(of: "a", toAtLeast: fence)
            }
            #expect(error?.code == .quorumUnavailable && "\(error!)".contains("is raised, but"))
            let token = try await client.withLock("a") { $0.fencingToken }
            #expect(token > fence)
        }
    }

    /// Only the two nodes that are down or empty had the lead that "b" took from "a".
    @Test
    func aTokenAheadOfTheClockSurvivesOneNodeDownAndOneEmptied() async throws {
        try await Layout.three.withClient { client, redis in
            _ = try await client.raiseFence(of: "a", toAtLeast: fence)
            let first = try await client.withLock(["a", "b"]) { $0.fencingToken }
            try await eventually { try await redis.hasNoLocks() }
            try await redis[1].send("HDEL", .tokensKey, "b".bucketField)
            await redis[0].kill()
            try await redis[2].send("DEL", .tokensKey)
            #expect(try await client.withLock("b") { $0.fencingToken } > first)
        }
    }

    @Test
    func aFenceAppliesToEverySlot() async throws {
        try await Layout.three.withClient { client, _ in
            _ = try await client.raiseFence(of: "a", toAtLeast: fence)
            var slots: [Lease<Fenced>] = []
            for _ in 0..<3 { slots.append(try await client.acquireSlot(of: "a", limit: 3)) }
            #expect(slots.allSatisfy { $0.fencingToken > fence })
            for slot in slots { await slot.release() }
        }
    }

    /// A node can vote before the end of the quarantine that a restoration has assumed.
    @Test
    func aStaleCopyCoversTheGrantsSinceItsRestoration() throws {
        let restored = TokenBounds(floor: 1, nowMicroseconds: 1_000, quarantineMilliseconds: 30_000).commands(
            key: "tokens"
        )
        let time = try #require(restored.last?.fields.first { $0.name == TokenBuckets.timeField }).value
        var bounds = TokenBounds(floor: 1, nowMicroseconds: 5_000, quarantineMilliseconds: 1)
        _ = bounds.merge(page: [1, time, 7, fence.rawValue])
        #expect(bounds.buckets == [7: fence.rawValue + 5_000])
    }

    /// A page has 500 buckets.
    @Test(arguments: [500, 501, 1_201, TokenBuckets.count])
    func everyBucketAheadOfTheClockIsCopied(count: Int) async throws {
        // Only one node has the buckets, so it must not be skipped as slow.
        let configuration = RedlockConfiguration(nodeTimeout: .seconds(1))
        try await Layout.three.withClient(configuration: configuration) { client, redis in
            let buckets = (TokenBuckets.count - count..<TokenBuckets.count).map {
                ("\($0)", fence.rawValue + Int64($0))
            }
            try await redis[1].send(["HSET", .tokensKey] + buckets.flatMap { [$0, "\($1)"] })
            try await redis[0].send("DEL", .tokensKey)
            _ = try await tokenWithoutSecondNode(client, redis, ttl: .seconds(10))
            let copies = try #require(try await redis[0].send(["HMGET", .tokensKey] + buckets.map(\.0)))
                .split(separator: "\n").compactMap { Int64($0) }
            #expect(copies.count == count)
            #expect(zip(copies, buckets).count { $0 < $1.1 } == 0)
        }
    }

    @Test
    func aBatchRestoresTheBucketsOnce() async throws {
        try await Layout.one.withClient { client, redis in
            let first = try await client.withLock("0") { $0.fencingToken }
            try await Task.sleep(for: .milliseconds(20))
            try await redis[0].send("DEL", .tokensKey)
            try await redis.resetStatistics()
            for call in await client.acquireInOneTick((0..<20).map { "\($0)" }) {
                #expect(try await call.value.fencingToken > first)
            }
            #expect(try await redis[0].commandCalls()["hgetall"] == 1)
        }
    }

    // MARK: Fences

    @Test
    func raisingLostBucketsToAnOldTokenDoesNotLowerTheNext() async throws {
        try await Layout.three.withClient { client, redis in
            try await raiseFenceOnTwoNodes(client, redis)
            try await redis[0].send("DEL", .tokensKey)
            #expect(try await client.raiseFence(of: "a", toAtLeast: FencingToken(rawValue: 7)) == fence)
            #expect(try await tokenWithoutSecondNode(client, redis) > fence)
        }
    }

    @Test
    func aFenceThatWouldUseUpItsBucketIsRefused() async throws {
        try await Layout.one.withClient { client, redis in
            let highest = FencingToken(rawValue: 8_000_000_000_000_000)
            let error = await #expect(throws: RedlockError.self) {
                try await client.raiseFence(of: "a", toAtLeast: FencingToken(rawValue: highest.rawValue + 1))
            }
            #expect(error?.code == .invalidArgument)
            #expect(try await redis[0].bucket(of: "a") == 0)
            #expect(try await client.raiseFence(of: "a", toAtLeast: highest) == highest)
            // A forced release raises the bucket to the last token, which is beyond that limit now.
            let lease = try await client.acquire("a")
            #expect(lease.fencingToken.rawValue == highest.rawValue + 1)
            await lease.detach()
            #expect(try await client.releaseByForce(try await client.inspect("a")))
        }
    }

    // MARK: The token of the holder

    @Test
    func renewalsKeepTheTokenOfTheHolder() async throws {
        try await Layout.three.withClient { client, redis in
            let note = "redlock:token:a"
            let lease = try await client.acquire(
                "a",
                options: LockOptions(ttl: .seconds(30), allowsHandOver: false),
                renewal: .manual
            )
            try await eventually { try await redis.all(have: note) }
            // Another name of the bucket is granted.
            for server in redis.servers { try await server.send("HINCRBY", .tokensKey, "a".bucketField, "1000") }
            #expect(try await client.inspect("a").holderFencingToken == lease.fencingToken)

            for server in redis.servers { try await server.send("PEXPIRE", note, "5000") }
            try await lease.extend()
            for server in redis.servers {
                try await eventually { Int(try await server.send("PTTL", note) ?? "") ?? 0 > 5_000 }
            }
            #expect(try await client.inspect("a").holderFencingToken == lease.fencingToken)
            await lease.release()

            // The note remains, but is not that of the next holder.
            #expect(try await client.inspect("a").holderFencingToken == nil)
            try await client.withLock("a") { _ in
                let status = try await client.inspect("a")
                #expect(status.isHeld && status.holderFencingToken == nil)
            }
        }
    }

    @Test
    func automaticRenewalsWriteTheTokenOfTheHolderAgain() async throws {
        try await Layout.three.withClient { client, redis in
            try await client.withLock("a", options: LockOptions(ttl: .seconds(5), allowsHandOver: false)) { lease in
                try await eventually { try await redis.all(have: "redlock:token:a") }
                for server in redis.servers { try await server.send("DEL", "redlock:token:a") }
                try await eventually { try await client.inspect("a").holderFencingToken == lease.fencingToken }
            }
        }
    }

    // MARK: Permissions

    /// The scripts are sent without a client, which would release what they leave.
    @Test
    func aUserThatMayNotWriteTheBucketsLeavesNoLock() async throws {
        try await Layout.one.withClient { client, redis in
            let record = try #require(NodeRecord(text: try await redis[0].send("GET", "redlock:node") ?? ""))
            func acquire(_ lock: LockKind) -> Acquire {
                Acquire(
                    keys: LockProfile.standard(prefix: "redlock:").keys(of: lock),
                    ownerToken: OwnerToken(highBits: 1, lowBits: 2, label: "test"),
                    ttlMilliseconds: 100_000,
                    recordIDs: [record.id],
                    proposal: TokenBuckets.Proposal(microseconds: 0, toleranceMicroseconds: 0)
                )
            }
            let (a, b) = (ResourceName("a"), ResourceName("b"))
            let commands: [NodeCommand] = [
                .acquire(acquire(.exclusive(a))), .acquire(acquire(.several([a, b]))),
                .acquire(acquire(.slot(a, count: 2))),
                .acquireBatch(Batch([acquire(.exclusive(a)), acquire(.exclusive(b))])),
            ]
            try await redis[0].send("ACL", "SETUSER", "default", "-hset")
            for command in commands {
                var encoder = CommandEncoder()
                command.encode(into: &encoder, wholeScript: true)
                encoder.write(record.id)
                let bytes = try encoder.withEncoded { Array($0) }
                let reply = try RawConnection(path: redis[0].unixSocketPath).exchange(bytes, replyCount: 1)[0]
                #expect(reply.error?.contains("can't run this command") == true || reply.isDenied, "\(reply)")
                #expect(try await redis.hasNoLocks())
            }
            for names in [["a"], ["b", "c", "d"]] {
                for call in await client.acquireInOneTick(names, options: .once) {
                    let error = await #expect(throws: RedlockError.self) { try await call.value }
                    #expect(error?.code == .quorumUnavailable)
                }
                #expect(try await redis.hasNoLocks())
            }
        }
    }
}
