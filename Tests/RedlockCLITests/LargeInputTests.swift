// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import Redlock
import TestSupport
import Testing

@Suite(.timeLimit(.minutes(3)))
struct LargeInputTests {
    @Test
    func aListOfSeveralPagesIsOneSortedResult() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let script = "for n = 1000, 2199 do redis.call('SET', 'redlock:lock:n' .. n, 'other', 'EX', 600) end"
            _ = try await redis[0].send("EVAL", script, "0")
            let names = (1_000..<2_200).map { "n\($0)" }
            let table = try await Executable.run(["list"], redis: redis.urls).output
            #expect(table.split(separator: "\n").map { String($0.prefix(5)) } == names)
            let json = try await Executable.run(["list", "--json"], redis: redis.urls).output
            let object = try JSONSerialization.jsonObject(with: Data(json.utf8)) as? [String: [[String: Any]]]
            #expect(object?["locks"]?.map { $0["name"] as? String } == names)
        }
    }

    @Test
    func aQuorumThatIsLostBetweenPagesFailsTheList() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let script = "for n = 1, 1200 do redis.call('SET', 'redlock:lock:n' .. n, 'other', 'EX', 600) end"
            _ = try await redis[0].send("EVAL", script, "0")
            let client = try RedlockClient(nodes: redis.urls)
            let process = try #require(
                try await redis[0].send("INFO", "server")?.firstMatch(of: /process_id:(\d+)/).flatMap { pid_t($0.1) }
            )
            let error = await #expect(throws: RedlockError.self) {
                try await client.forEachPageOfLocks(matching: "*") { _ in kill(process, SIGKILL) }
            }
            #expect(error?.code == .quorumUnavailable)
            await client.shutdown()
        }
    }

    @Test
    func anExactNameIsListedWithItsSlotsWithoutAScan() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            for arguments in [["a"], ["ab"], ["--slots", "3", "a"]] {
                #expect(try await Executable.run(["acquire"] + arguments, redis: redis.urls).exitCode == 0)
            }
            _ = try await redis[0].send("CONFIG", "RESETSTAT")
            let lines = try await Executable.run(["list", "a"], redis: redis.urls).output.split(separator: "\n")
            #expect(lines.count == 2 && lines.last?.hasPrefix("a slot ") == true, "\(lines)")
            #expect(try await redis[0].send("INFO", "commandstats")?.contains("cmdstat_scan") == false)
        }
    }

    @Test(
        arguments: [["schedule", "check"], ["pool", "define"]],
        [("\n", "more than 200,000 lines"), ("\0", "longer than 1 MiB")]
    )
    func aHugeFileIsRefusedBeforeItIsParsed(command: [String], file: (byte: String, reason: String)) async throws {
        try await withFolder { folder in
            try String(repeating: file.byte, count: 2 << 20).write(
                toFile: folder.path + "/file",
                atomically: true,
                encoding: .utf8
            )
            let result = try await Executable.run(command + [folder.path + "/file"])
            #expect(result.exitCode == 64 && result.errors.contains(file.reason), "\(result)")
        }
    }

    @Test
    func aCrontabIsReadUpToItsHundredthError() async throws {
        try await withFolder { folder in
            try ("* * * * *\n" + String(repeating: "not a task\n", count: 5_000)).write(
                toFile: folder.path + "/file",
                atomically: true,
                encoding: .utf8
            )
            let result = try await Executable.run(["schedule", "check", folder.path + "/file"])
            #expect(result.errors.contains("has 100 or more errors") && result.errorLines.count < 310)
            #expect(result.errors.contains("file:1:"))
        }
    }
}
