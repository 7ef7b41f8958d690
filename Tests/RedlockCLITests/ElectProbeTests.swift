// SPDX-License-Identifier: Apache-2.0

#if Hummingbird
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// `elect --listen` and `--check`.
    @Suite(.timeLimit(.minutes(3)))
    struct ElectProbeTests {
        private func status(of candidate: Executable.Running) async throws -> String {
            try await candidate.waitFor("listening on")
            let url = try #require(candidate.errors.firstMatch(of: /http:\S+/)).output
            return try await Executable.shell("curl -s --noproxy '*' -o /dev/null -w '%{http_code}' \(url)ready").output
        }

        @Test(arguments: [["--", "sleep", "600"], []])
        func aLeaderWhoseCheckHangsLosesItsTraffic(command: [String]) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let frozen = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
                defer { try? FileManager.default.removeItem(atPath: frozen) }
                func start(_ check: String) throws -> Executable.Running {
                    try Executable.Running(
                        ["elect", "api", "--listen", "0", "--check", check] + command,
                        redis: redis.urls
                    )
                }
                let first = try start("[ -z $REDLOCK_LEADING_SECONDS ] || [ ! -e \(frozen) ] || sleep 600")
                try await eventually { try await status(of: first) == "200" }
                let second = try start("true")
                #expect(try await status(of: second) == "503")
                try Data().write(to: URL(filePath: frozen))
                try await eventually(within: .seconds(60)) { try await status(of: second) == "200" }
                #expect(try await status(of: first) == "503")
                try await first.waitFor("--check did not finish in time")
                for candidate in [first, second] { candidate.send(SIGTERM) }
                for candidate in [first, second] { _ = try await candidate.result() }
                #expect(try await Executable.run(["status", "api"], redis: redis.urls).exitCode == 1)
            }
        }

        @Test
        func aCandidateWhoseCheckFailsSaysSo() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let candidate = try Executable.Running(
                    ["elect", "api", "--check", "exit 7", "-c", "echo led"],
                    redis: redis.urls
                )
                try await candidate.waitFor("--check exited with 7")
                candidate.send(SIGTERM)
                #expect(try await candidate.result().output == "")
            }
        }
    }
#endif
