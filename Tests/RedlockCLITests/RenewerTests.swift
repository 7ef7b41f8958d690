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

    @Test(arguments: [["--renew"], ["--max-hold", "1m"], ["--renew", "--max-hold", "1m", "--watch-pid", "0"]])
    func incompleteOptionsAreRefused(options: [String]) async throws {
        #expect(
            try await Executable.run(["acquire", "a"] + options, redis: ["redis+unix:///nonexistent"]).exitCode == 64
        )
    }
}
