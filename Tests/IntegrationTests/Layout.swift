// SPDX-License-Identifier: Apache-2.0

import LocalRedis
import Logging
import Redlock
import TestSupport
import Testing

/// How many servers there are, and how many of them are dead.
enum Layout: CaseIterable {
    case one, three, five, threeOfFive

    /// Runs the body with servers in this layout and a client of all of them.
    func withClient<Result: Sendable>(
        configuration: RedlockConfiguration = .patient,
        persistence: LocalRedisPersistence = .off,
        _ body: (RedlockClient, LocalRedisSet) async throws -> Result
    ) async throws -> Result {
        let count =
            switch self {
            case .one: 1
            case .three: 3
            case .five, .threeOfFive: 5
            }
        return try await withLocalRedis(nodes: count, options: LocalRedisOptions(persistence: persistence)) { redis in
            try await RedlockClient.enrolNewSet(nodes: redis.urls, configuration: configuration)
            if self == .threeOfFive {
                await redis[1].kill()
                await redis[4].kill()
            }
            let client = try RedlockClient(nodes: redis.urls, configuration: configuration, logger: .tracing)
                .tracingEvents()
            // Else its first lock may be on a bare quorum, and tests that take it from one node would end it.
            if self != .threeOfFive { try await client.waitUntilAllNodesAnswer() }
            let result = try await body(client, redis)
            await client.shutdown()
            return result
        }
    }
}

extension RedlockConfiguration {
    /// Made for machines that run much else at the same time.
    static var patient: RedlockConfiguration {
        var configuration = RedlockConfiguration()
        configuration.nodeTimeout = .milliseconds(100)
        configuration.awaitsNeededReplies = true
        configuration.connectTimeout = .seconds(2)
        return configuration
    }
}

extension CompatibleRedlockClient {
    /// Runs the body with three servers and a client of them.
    static func withThreeNodes<Result: Sendable>(
        _ body: (CompatibleRedlockClient, LocalRedisSet) async throws -> Result
    ) async throws -> Result {
        try await withLocalRedis(nodes: 3) { redis in
            let client = try CompatibleRedlockClient(nodes: redis.urls, configuration: .patient, logger: .tracing)
            let result = try await body(client, redis)
            await client.shutdown()
            return result
        }
    }
}

extension String {
    /// The key of the lock of this name.
    var lockKey: String { "redlock:lock:" + self }

    /// The field of ``tokensKey`` that has the last token of this name.
    var bucketField: String { "\(LockKind(unchecked: [self]).bucket)" }

    /// The key of the token buckets.
    static let tokensKey = "redlock:tokens"
}

extension RedlockClient {
    /// Another client of servers that are enrolled, which has met all of them.
    static func connected(to redis: LocalRedisSet, configuration: RedlockConfiguration = .patient) async throws
        -> RedlockClient
    {
        let client = try RedlockClient(nodes: redis.urls, configuration: configuration, logger: .tracing)
        try await client.waitUntilAllNodesAnswer()
        return client
    }

    /// As many of them.
    static func connected(_ count: Int, to redis: LocalRedisSet, configuration: RedlockConfiguration = .patient)
        async throws -> [RedlockClient]
    {
        try await (0..<count).asyncMap { _ in try await connected(to: redis, configuration: configuration) }
    }

    /// A client of servers that were just started for a test.
    static func enrolled(
        _ redis: LocalRedisSet,
        configuration: RedlockConfiguration = .patient,
        logger: Logger = .tracing
    ) async throws -> RedlockClient {
        try await enrolled(redis.urls, configuration: configuration, logger: logger)
    }

    /// A client of servers that were just started for a test.
    static func enrolled(
        _ urls: [String],
        configuration: RedlockConfiguration = .patient,
        logger: Logger = .tracing
    ) async throws -> RedlockClient {
        try await enrolNewSet(nodes: urls, configuration: configuration)
        return try RedlockClient(nodes: urls, configuration: configuration, logger: logger).tracingEvents()
    }
}

extension LocalRedisSet {
    /// Has every server count its commands from zero.
    func resetStatistics() async throws {
        for server in servers { _ = try await server.send("CONFIG", "RESETSTAT") }
    }

    /// Whether no running server has the key of a lock or a slot.
    func hasNoLocks() async throws -> Bool {
        for server in servers where server.isRunning {
            guard try await server.send("ROLE")?.hasPrefix("sentinel") != true else { continue }
            for pattern in ["redlock:lock:*", "redlock:slot:*"] where try await server.send("KEYS", pattern) != "" {
                return false
            }
        }
        return true
    }
}

extension LocalRedisServer {
    /// The value in the bucket of a name; 0 if there is none.
    func bucket(of name: String) async throws -> Int64 {
        Int64(try await send("HGET", .tokensKey, name.bucketField) ?? "") ?? 0
    }

    /// Waits until the AOF has every write; `appendfsync everysec` postpones writes while an fsync is in progress.
    func waitForAppendOnlyFile() async throws {
        try await eventually("the AOF buffer is empty") {
            try await send("INFO", "persistence")?.split(whereSeparator: \.isNewline).contains("aof_buffer_length:0")
                == true
        }
    }

    /// How often each command was called, scripts and what they call included.
    func commandCalls() async throws -> [String: Int] {
        let text = try await send("INFO", "commandstats") ?? ""
        var calls: [String: Int] = [:]
        for line in text.split(whereSeparator: \.isNewline) where line.hasPrefix("cmdstat_") {
            let parts = line.dropFirst("cmdstat_".count).split(separator: ":calls=")
            guard parts.count == 2 else { continue }
            calls[String(parts[0])] = Int(parts[1].prefix(while: \.isNumber))
        }
        return calls
    }
}

/// Counts how many are inside at the same time.
actor Counter {
    private(set) var entered = 0
    private(set) var most = 0
    private var inside = 0

    func enter() {
        entered += 1
        inside += 1
        most = max(most, inside)
    }

    func leave() {
        inside -= 1
    }
}
