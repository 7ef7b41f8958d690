// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LocalRedis
import MicroservicesCoordination
import Redlock
import SessionManagement
import TaskScheduling
import TestSupport
import Testing

/// Servers that replay MULTI blocks with the permissions of the default user.
///
/// Each test compares the reaction with what the server has really lost, so it also passes on versions that lose nothing.
@Suite(.timeLimit(.minutes(2)))
struct SkippedWritesTests {
    enum Evidence: CaseIterable {
        case both, statisticsOnly, recordOnly, recordAfterRewrite, nothingLost
    }

    private func withServer(
        _ body: (LocalRedisServer, _ url: String, _ restart: (_ skipsWrites: Bool) async throws -> Void) async throws ->
            Void
    ) async throws {
        try await withFolder { folder in
            func writeACL(_ skipsWrites: Bool) throws {
                let users =
                    "user app on >hunter2 ~* &* +@all\nuser default on nopass ~* &* +@all \(skipsWrites ? "-@write" : "")\n"
                try Data(users.utf8).write(to: folder.appending(path: "acl"))
            }
            try writeACL(false)
            var options = LocalRedisOptions(persistence: .appendOnlyAlways)
            options.extraConfiguration = ["aclfile \(folder.path)/acl"]
            try await withLocalRedis(nodes: 1, options: options) { redis in
                try await body(redis[0], redis[0].url.replacing("://", with: "://app:hunter2@")) { skipsWrites in
                    try writeACL(skipsWrites)
                    try await redis[0].restart()
                }
            }
        }
    }

    @Test(arguments: Evidence.allCases)
    func aNodeLosesItsVoteExactlyIfItLostTheLock(_ evidence: Evidence) async throws {
        try await withServer { server, url, restart in
            func run(_ words: String...) async throws -> Executable.Result {
                try await Executable.run(words + ["--node-timeout", "2s"], redis: [url])
            }
            func rewrite() async throws {
                _ = try await server.send("BGREWRITEAOF")
                try await eventually("the rewrite") {
                    try await server.send("INFO")?.contains("aof_rewrite_in_progress:0") == true
                }
            }
            #expect(try await run("init").exitCode == 0)
            #expect(try await run("acquire", "--ttl", "30s", "earlier").exitCode == 0)
            if evidence == .recordAfterRewrite { try await rewrite() }
            #expect(try await run("acquire", "--ttl", "30s", "payroll").exitCode == 0)
            if evidence == .statisticsOnly {
                // As in the records of releases before 0.4.0.
                let record = try #require(try await server.send("GET", "redlock:node"))
                _ = try await server.send("SET", "redlock:node", record.replacing(/\ replay=\d+/, with: ""))
            }
            try await restart(evidence != .nothingLost)
            if [.recordOnly, .recordAfterRewrite].contains(evidence) {
                _ = try await server.send("CONFIG", "RESETSTAT")
            }

            let isLost = try await server.send("EXISTS", "redlock:lock:payroll") == "0"
            if try await server.send("INFO")?.contains("redis_version:7.0.") == true {
                #expect(isLost == (evidence != .nothingLost))
            }
            let doctor = try await run("doctor")
            #expect(doctor.exitCode == (isLost ? 69 : 0) && doctor.output.contains("+@all") == isLost, "\(doctor)")
            #expect(try await run("acquire", "-n", "payroll").exitCode == (isLost ? 69 : 1))
        }
    }

    @Test
    func storesRefuseTheServerUntilItHasLoadedEverything() async throws {
        try await withServer { server, url, restart in
            let store = try RedisGuard(url)
            func write(_ token: Int64, to store: RedisGuard) async -> String {
                await failure {
                    try await store.write(ReceivedGrant("a", FencingToken(rawValue: token)), .command("SET", "a", "1"))
                }
            }
            #expect(await write(7, to: store) == "")
            try await restart(true)
            if try await server.send("EXISTS", "a") == "0" {
                try await eventually("the reconnection") {
                    await !failure { try await store.highestToken(of: "a") }.contains(/reached|respond/)
                }
                let doctor = try await Executable.run(
                    ["doctor", "--stores"],
                    redis: [url],
                    environment: ["REDLOCK_LEDGER": url]
                )
                let messages = await [
                    write(6, to: store), failure { try await ScheduleLedger.redis(url) },
                    failure { try await SessionStore.redis(url) },
                    failure { try await RedisSagaBarrier(url) }, doctor.output,
                ]
                #expect(messages.allSatisfy { $0.contains("skipped writes") && $0.contains("rewrites") }, "\(messages)")
                // The control: the token is gone, so a stale writer would pass.
                #expect(try await RedisGuard(url + "?allow-data-loss=true").highestToken(of: "a") == nil)
            }
            try await restart(false)
            try await eventually("the restored token") { (try? await store.highestToken(of: "a"))?.rawValue == 7 }
        }
    }

    private func failure<Value>(of body: () async throws -> Value) async -> String {
        do { _ = try await body() } catch { return "\(error)" }
        return ""
    }
}
