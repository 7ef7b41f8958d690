// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// `redlock pool` and `redlock claim`.
@Suite(.timeLimit(.minutes(3)))
struct PoolCommandTests {
    /// A pool in a file, and the commands that are run on it.
    private struct Lab {
        let redis: LocalRedisSet
        let folder: URL

        var environment: [String: String] {
            ["REDLOCK_POOL_STORE": "sqlite:\(folder.path)/pool.sqlite", "REDLOCK_POOL": "lab"]
        }

        func run(_ arguments: [String], input: String = "") async throws -> Executable.Result {
            try await Executable.run(arguments, redis: redis.urls, environment: environment, input: input)
        }

        func pool(_ arguments: String...) async throws -> Executable.Result { try await run(["pool"] + arguments) }
        func claim(_ arguments: String...) async throws -> Executable.Result { try await run(["claim"] + arguments) }

        func start(_ arguments: String...) throws -> Executable.Running {
            try Executable.Running(arguments, environment: Executable.environment(redis.urls, environment))
        }

        /// What `pool list --json` says of a unit.
        func unit(_ name: String) async throws -> [String: Any] {
            let units = try await pool("list", "--json").object()["units"] as? [[String: Any]]
            return try #require(units?.first { $0["unit"] as? String == name })
        }
    }

    private static let units = """
        [board] isolation
        b-[1:2] ram=4
        [licence] rest=0s
        l-1
        """

    private func withLab(_ units: String = units, _ body: (Lab) async throws -> Void) async throws {
        try await withEnrolledRedis(nodes: 3) { redis in
            try await withFolder { folder in
                let lab = Lab(redis: redis, folder: folder)
                let defined = try await lab.run(["pool", "define", "-"], input: units)
                try #require(defined.exitCode == 0, "\(defined)")
                try await body(lab)
            }
        }
    }

    @Test
    func reservedUnitsAreClaimedByNameAndLimitedInTime() async throws {
        try await withLab { lab async throws in
            #expect(try await lab.pool("drain", "b-2").exitCode == 0)
            #expect(try await lab.pool("restore", "--all").exitCode == 0)
            #expect(try await lab.pool("reserve", "b-2", "--person", "qa", "--for", "1h").exitCode == 0)
            #expect(try await lab.claim("-n", "b-2", "--", "true").exitCode == 1)
            #expect(try await lab.claim("b-2", "--person", "qa", "-c", "echo $REDLOCK_UNITS").output == "b-2\n")
            #expect(try await lab.claim("b-1", "--max-hold", "200ms", "--", "sleep", "600").exitCode != 0)
            #expect(try await lab.unit("b-1")["state"] as? String == "unclean")
        }
    }

    @Test
    func hungCleanerDoesNotBlockOtherUnits() async throws {
        try await withLab { lab in
            #expect(try await lab.pool("distrust", "--all", "--note", "a test").exitCode == 0)
            let cleaner = try lab.start(
                "pool",
                "cleaner",
                "board",
                "--",
                "sh",
                "-c",
                "[ $REDLOCK_UNITS = b-2 ] || sleep 600"
            )
            defer { cleaner.send(SIGTERM) }
            try await eventually("it is clean") { try await lab.unit("b-2")["state"] as? String == "free" }
        }
    }

    @Test(arguments: [["claim", "--kill-background", "d"], ["run", "--kill-background", "d"]])
    func backgroundProcessesEndBeforeTheRelease(_ command: [String]) async throws {
        try await withLab("[device] process-group\nd") { lab in
            let job = "exec 9>\(lab.folder.path)/device; flock -n 9 || exit 9; sleep 60 >/dev/null 2>&1 &"
            for _ in 0..<2 {
                let result = try await lab.run(command + ["-c", job])
                #expect(result.exitCode == 0, "\(result)")
            }
        }
    }

    @Test
    func cleanerKeepsToAShortMaximumTTL() async throws {
        try await withLab { lab in
            #expect(try await lab.pool("distrust", "b-1", "--note", "a test").exitCode == 0)
            let cleaner = try lab.start("pool", "cleaner", "--max-ttl", "5s", "board", "--", "true")
            try await eventually("it is clean") { try await lab.unit("b-1")["state"] as? String == "free" }
            cleaner.send(SIGTERM)
        }
    }

    @Test("A command finds its units in its environment, and exits as it would without them")
    func commandsHaveUnits() async throws {
        try await withLab { lab in
            let line =
                "echo $REDLOCK_UNITS / $REDLOCK_UNIT_1 $REDLOCK_UNIT_1_KIND $REDLOCK_UNIT_1_RAM / $REDLOCK_UNIT_3; exit 3"
            let ended = try await lab.claim("board:2[ram>=4],licence", "--name", "job 7", "--leaves-clean", "-c", line)
            #expect(ended.output == "b-1 b-2 l-1 / b-1 board 4 / l-1\n", "\(ended)")
            #expect(ended.exitCode == 3)
            #expect(try await lab.unit("b-1")["state"] as? String == "free")
            let shown = try await lab.pool("show", "b-1").output
            #expect(shown.contains("state       free") && shown.contains("protection  isolation"), "\(shown)")
            let history = try await lab.pool("history", "l-1")
            #expect(history.output.contains("job 7") && !history.output.contains("not clean"), "\(history)")
        }
    }

    @Test("What a command leaves in the background ends before the next claim has its units")
    func backgroundProcessesEnd() async throws {
        try await withLab { lab in
            let ticks = lab.folder.appending(path: "ticks")
            let result = try await lab.claim("licence", "-c", "(sleep 1; echo tick >'\(ticks.path)') >/dev/null 2>&1 &")
            #expect(result.exitCode == 0)
            #expect(try Data(contentsOf: ticks) == Data("tick\n".utf8))
        }
    }

    @Test("After a failure a unit waits for a cleaner, or for an operator; a unit that rests does not")
    func failuresNeedCleaners() async throws {
        try await withLab { lab in
            _ = try await lab.claim("board:2,licence", "-c", "exit 1")
            #expect(try await lab.unit("l-1")["state"] as? String == "free")
            #expect(try await lab.unit("b-1")["note"] as? String == "the command of its last user exited with 1")
            let refused = try await lab.claim("-w", "200ms", "board", "--", "true")
            #expect(refused.exitCode == 1 && refused.errors.contains("b-1 is not clean"), "\(refused)")
            #expect(try await lab.pool("clean", "b-1").output == "b-1 is free\n")
            #expect(try await lab.claim("board", "--", "true").exitCode == 0)

            let cleaner = try lab.start(
                "pool",
                "cleaner",
                "board",
                "-c",
                "echo $REDLOCK_UNITS >>\(lab.folder.path)/cleaned"
            )
            try await eventually("b-2 is cleaned") { try await lab.unit("b-2")["state"] as? String == "free" }
            cleaner.send(SIGTERM)
            _ = try await cleaner.result()
            #expect(try String(contentsOf: lab.folder.appending(path: "cleaned"), encoding: .utf8) == "b-2\n")
        }
    }

    @Test("A cleaner that fails again and again puts the unit on the bench, until an operator restores it")
    func cleanersBenchUnits() async throws {
        try await withLab { lab in
            #expect(try await lab.pool("distrust", "b-1", "--note", "smoke").output == "b-1 is not clean: smoke\n")
            let cleaner = try lab.start("pool", "cleaner", "--failures", "2", "board", "--", "false")
            try await eventually("b-1 is on the bench") { try await lab.unit("b-1")["state"] as? String == "benched" }
            cleaner.send(SIGTERM)
            _ = try await cleaner.result()
            #expect(try await lab.pool("restore", "b-1").output.contains("b-1 is not clean"))
            #expect(try await lab.pool("clean", "b-1").output == "b-1 is free\n")
        }
    }

    @Test("A claim that waits says for what, is in the list, and is explained; a killed user's unit comes back")
    func waitingIsExplained() async throws {
        try await withLab("[licence] rest=0s\nl-1") { lab in
            let holder = try lab.start("claim", "--ttl", "2s", "licence", "--", "sleep", "60")
            try await eventually("the licence is in use") { try await lab.unit("l-1")["state"] as? String == "inUse" }
            let waiter = try lab.start("claim", "-v", "--name", "job-2", "licence", "--", "echo", "mine")
            try await eventually("the claim waits") { try await lab.pool("list").output.contains("job-2") }
            let reason = try await lab.pool("explain", "job-2")
            #expect(reason.output.contains("job-2 waits for licence: it is the next\nl-1  in use by "), "\(reason)")
            holder.send(SIGKILL)
            let served = try await waiter.result()
            #expect(
                served.output == "mine\n" && served.errors.contains("waiting for \"licence\": l-1 is in use by"),
                "\(served)"
            )
            #expect(try await lab.pool("explain", "job-2").exitCode == 1)
        }
    }

    @Test("A user whose unit is wanted back at once is told why, too")
    func revocationWithoutTime() async throws {
        try await withLab("[board] rest=0s\nb-1") { lab in
            let holder = try lab.start("claim", "board", "--", "sleep", "60")
            try await eventually("the board is in use") { try await lab.unit("b-1")["state"] as? String == "inUse" }
            #expect(try await lab.pool("revoke", "b-1", "--after", "1ms", "--note", "fire drill").exitCode == 0)
            let ended = try await holder.result()
            #expect(ended.exitCode == 75 && ended.errors.contains("fire drill"), "\(ended)")
        }
    }

    @Test("A unit is reserved, drained, and wanted back from its user, who is told why")
    func operatorsDecide() async throws {
        try await withLab("[board] rest=0s\nb-1") { lab in
            let reserved = try await lab.pool("reserve", "b-1", "--person", "ann", "--for", "1h", "--note", "demo")
            #expect(reserved.output.hasPrefix("b-1 is reserved for ann for ") && reserved.output.hasSuffix(": demo\n"))
            #expect(try await lab.claim("-w", "100ms", "board", "--", "true").exitCode == 1)
            #expect(try await lab.pool("unreserve", "b-1").output == "b-1 is free\n")
            let holder = try lab.start("claim", "board", "--", "sleep", "60")
            try await eventually("the board is in use") { try await lab.unit("b-1")["state"] as? String == "inUse" }
            let missing = try await lab.run(["pool", "define", "-"], input: "[board] rest=0s\nb-2")
            #expect(
                missing.exitCode == 1 && missing.errors.contains("b-1 is missing from the definition"),
                "\(missing)"
            )
            let revoked = try await lab.pool("revoke", "b-1", "--after", "1s", "--note", "release")
            #expect(revoked.exitCode == 0, "\(revoked)")
            let ended = try await holder.result()
            #expect(ended.exitCode == 75 && ended.errors.contains("release"), "\(ended)")
            #expect(try await lab.pool("drain", "b-1").output == "b-1 is drained\n")
            let impossible = try await lab.claim("-w", "100ms", "board", "--", "true")
            #expect(impossible.exitCode == 1 && impossible.errors.contains("b-1 is drained"), "\(impossible)")
        }
    }

    @Test("A claim in a claim that would wait for itself is refused")
    func claimsDoNotWaitForThemselves() async throws {
        try await withLab("[board] rest=0s\nb-1") { lab in
            let line = "'\(Executable.path)' claim board -- true"
            let ended = try await lab.claim("board", "-c", line)
            #expect(ended.exitCode == 64 && ended.errors.contains("claim all units at once"), "\(ended)")
        }
    }

    @Test(
        "What cannot be is refused, and says what to write",
        arguments: [
            (["claim", "board"], "no command"), (["claim", "--", "true"], "no units"),
            (["claim", "board", "scope", "--", "true"], "write all units as one request: board,scope"),
            (["claim", "board", "./test.sh", "-v"], "write redlock claim board -- ./test.sh"),
            (["claim", "boards", "--", "true"], "has no units of the kind boards, but of board, licence"),
            (["claim", "board:0", "--", "true"], "ask for 1 at least"),
            (["claim", "board:9", "--", "true"], "board:9 can never be satisfied: the pool has 2 of them"),
            (["pool", "define", "/missing"], "/missing: the pool file cannot be read"),
            (["pool", "distrust"], "give either a name or --all"),
            (["pool", "gate", "--unit", "u", "--to", "x", "--listen", "y"], "is not an address"),
        ]
    )
    func wrongUsageIsRefused(_ arguments: [String], _ problem: String) async throws {
        try await withLab { lab in
            let ended = try await lab.run(arguments)
            #expect(ended.exitCode == 64 && ended.errors.contains(problem), "\(ended)")
        }
    }

    @Test("A file with a mistake, or without a unit, changes nothing, and the error names its line")
    func wrongFilesAreRefused() async throws {
        try await withLab { lab in
            let empty = try await lab.run(["pool", "define", "-"], input: "# nothing\n")
            #expect(empty.exitCode == 64 && empty.errors.contains("defines no unit"), "\(empty)")
            let refused = try await lab.run(["pool", "define", "-"], input: "[board] isolation\nb-1\nb-1\n")
            #expect(
                refused.exitCode == 64 && refused.errors.contains("-, line 3: b-1 is already defined in line 2"),
                "\(refused)"
            )
            #expect(try await lab.unit("l-1")["state"] as? String == "free")
        }
    }

    @Test("Without a store, without tables, and without such a unit, commands say what to do")
    func missingPoolsAreTold() async throws {
        try await withEnrolledRedis(nodes: 1) { redis in
            let none = try await Executable.run(["pool", "list"], redis: redis.urls)
            #expect(none.exitCode == 64 && none.errors.contains("REDLOCK_POOL_STORE"), "\(none)")
            try await withFolder { folder in
                let missing = try await Executable.run(
                    ["pool", "list", "--store", "sqlite:\(folder.path)/none"],
                    redis: redis.urls
                )
                #expect(
                    missing.exitCode == 1 && missing.errors.contains("`redlock pool define` creates it"),
                    "\(missing)"
                )
            }
        }
        try await withLab { lab in
            let unknown = try await lab.pool("drain", "b-9")
            #expect(unknown.exitCode == 1 && unknown.errors.contains("no unit b-9"), "\(unknown)")
        }
    }
}
