// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(2)))
struct RenewerTests {
    @Test(arguments: ["release", "watched process", "maximum hold", "data loss"])
    func theRenewerEndsOn(cause: String) async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let watched = try Executable.Running(program: "/bin/sleep", ["100"], redis: [])
            let hold = cause == "maximum hold" ? "6s" : "1m"
            // `cat` ends only when the renewer has closed all three descriptors.
            let line =
                "$REDLOCK acquire a --renew --ttl 3s --max-hold \(hold) --watch-pid \(watched.processID) 2>&1 7>&1 | cat"
            let path = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
            defer { try? FileManager.default.removeItem(atPath: path) }
            _ = try await Executable.shell("\(line) > \(path)", redis: redis.urls)
            let status = try await Executable.run(["status", "--json", "a"], redis: redis.urls).object()
            let renewer = pid_t(try #require(status["process"] as? Int))
            func release() async throws -> Int32 {
                try await Executable.shell("$REDLOCK release a < \(path)", redis: redis.urls).exitCode
            }
            switch cause {
            case "release":
                let rival = try await Executable.run(
                    ["acquire", "a", "--renew", "--max-hold", "1s", "-w", "4s", "-E", "9"],
                    redis: redis.urls
                )
                #expect(rival.exitCode == 9)
                #expect(try await release() == 0)
            case "watched process": watched.send(SIGKILL)
            case "data loss": try await redis[0].send("FLUSHALL")
            default: break
            }
            try await eventually { !isRunning(renewer) }
            #expect(try await release() == 1)
            withExtendedLifetime(watched) {}
        }
    }

    @Test
    func extendAsTheFirstClientReportsALoss() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let token = try await Executable.run(["acquire", "a"], redis: redis.urls).output
            try await redis[0].restart(.emptied)
            #expect(try await Executable.run(["extend", "a"], redis: redis.urls, input: token).exitCode == 1)
        }
    }

    @Test
    func theWaitEndsWithTheWatchedProcess() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let watched = try Executable.Running(program: "/bin/sleep", ["100"], redis: [])
            _ = try await Executable.run(["acquire", "a"], redis: redis.urls)
            let waiter = try Executable.Running(
                ["acquire", "-v", "a", "--renew", "--max-hold", "1m", "--watch-pid", "\(watched.processID)"],
                redis: redis.urls
            )
            try await waiter.waitFor("waiting")
            watched.send(SIGKILL)
            #expect(try await waiter.result().exitCode == 1 && waiter.output.isEmpty)
        }
    }

    @Test(arguments: [false, true])
    func releaseWaitsForARestartAndWarnsOfASnapshot(isDurable: Bool) async throws {
        try await withEnrolledRedis(
            nodes: 1,
            options: LocalRedisOptions(persistence: isDurable ? .appendOnlyAlways : .off)
        ) { redis in
            let token = try await Executable.run(["acquire", "a"], redis: redis.urls).output
            try await redis[0].send("SAVE")
            await redis[0].kill()
            let release = try Executable.Running(
                ["release", "--outage-tolerance", "1m", "a"],
                environment: Executable.environment(redis.urls),
                input: token
            )
            #expect(
                try await Executable.run(["release", "--outage-tolerance", "0", "a"], redis: redis.urls, input: token)
                    .exitCode == 69
            )
            try await redis[0].start()
            #expect(try await release.result().exitCode == 0)
            #expect(release.errors.contains("cannot confirm") != isDurable)
        }
    }

    /// The lock is on two of three servers, and one of those is down.
    @Test(.tags(.deadline), arguments: ["extend", "release"])
    func aTokenOutlastsARollingRestart(command: String) async throws {
        try await withEnrolledRedis(nodes: 3, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { redis in
            await redis[0].kill()
            let token = try await Executable.run(["acquire", "a"], redis: redis.urls).output
            let control = try await Executable.run(["acquire", "b"], redis: redis.urls).output
            try await redis[0].start()
            await redis[1].kill()
            let request = try Executable.Running(
                [command, "--outage-tolerance", "1m", "a"],
                environment: Executable.environment(redis.urls),
                input: token
            )
            #expect(
                try await Executable.run([command, "--outage-tolerance", "1s", "b"], redis: redis.urls, input: control)
                    .exitCode == 69
            )
            try await redis[1].start()
            #expect(try await request.result().exitCode == 0, "\(request.errors)")
        }
    }

    @Test
    func releaseAwaitsAReplyBeyondTheConnectTimeout() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let token = try await Executable.run(["acquire", "a"], redis: redis.urls).output
            try await redis[0].send("CLIENT", "PAUSE", "2500", "WRITE")
            let release = try await Executable.run(
                ["release", "--outage-tolerance", "0", "--connect-timeout", "1s", "a"],
                redis: redis.urls,
                input: token
            )
            #expect(release.exitCode == 0, "\(release.errors)")
        }
    }

    @Test(arguments: [["--renew"], ["--max-hold", "1m"], ["--renew", "--max-hold", "1m", "--watch-pid", "0"]])
    func incompleteOptionsAreRefused(options: [String]) async throws {
        #expect(
            try await Executable.run(["acquire", "a"] + options, redis: ["redis+unix:///nonexistent"]).exitCode == 64
        )
    }
}
