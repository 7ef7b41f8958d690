// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// Commands that run as another user than `redlock`, which may not signal them.
    @Suite(.timeLimit(.minutes(2)), .enabled(if: OtherUser.isAvailable, "needs root, setpriv and set-user-id programs"))
    struct UnstoppableCommandTests {
        @Test
        func atTheMaximumHoldTheLockIsKeptUntilTheCommandHasEnded() async throws {
            try await withOtherUser { user, redis in
                let running = try user.redlock(
                    ["run", "--json", "--ttl", "3s", "--max-hold", "1s", "x", "--"] + user.asRoot("echo up; sleep 10"),
                    redis
                )
                try await running.waitFor("unstoppable")
                // Longer than the TTL: only renewal keeps it.
                try await Task.sleep(for: .milliseconds(2_500))
                let second = try await Executable.run(["run", "-n", "x", "--", "true"], redis: redis.urls)
                #expect(second.exitCode == 1, "the first command still runs: \(second)")
                let result = try await running.result()
                #expect(result.exitCode == 75)
                #expect(result.event("unstoppable")?["keepsLock"] as? Bool == true)
                #expect(result.event("overrun") == nil)
                let message = try #require(result.event("error")?["message"] as? String)
                #expect(message.contains("could not be stopped") && !message.contains("was stopped"))
                #expect(try await Executable.run(["run", "-n", "x", "--", "true"], redis: redis.urls).exitCode == 0)
            }
        }

        @Test
        func aDescendantThatCannotBeStoppedIsReportedAndRefusesAForcedRelease() async throws {
            try await withOtherUser { user, redis in
                let wrapper = ["sh", "-c", "sleep 1; \"$@\"", "sh"]
                let running = try user.redlock(["run", "x", "--"] + wrapper + user.asRoot("sleep 15"), redis)
                try await running.waitFor("runs as another user")
                let refusal = try await Executable.run(["release", "--force", "x"], redis: redis.urls)
                #expect(refusal.exitCode == 1 && refusal.errors.contains("--now"), "\(refusal)")
                let result = try await running.result()
                #expect(result.exitCode == 0 && result.errorLines.count == 1, "\(result)")
            }
        }

        @Test(arguments: 1...9)
        func aShortageOfThreadsIsAnError(limit: Int) async throws {
            try await withOtherUser { user, redis in
                // The limit counts all processes of a user, so this one has no others.
                let line =
                    "setpriv --reuid \(61_000 + limit) prlimit --nproc=\(limit) \(user.folder)/redlock run x -- true"
                let result = try await Executable.shell(line, redis: redis.urls)
                #expect(result.exitCode == 71 && result.errors.contains("ulimit -u"), "\(result)")
            }
        }

        @Test
        func theLowestAcceptedProcessLimitSuffices() async throws {
            try await withOtherUser { user, redis in
                // The check counts two workers in Dispatch's default pool, which has up to one for each processor.
                let limit = 10 + max(0, ProcessInfo.processInfo.activeProcessorCount - 2)
                let line = "setpriv --reuid 61010 prlimit --nproc=\(limit) \(user.folder)/redlock run x -- true"
                let result = try await Executable.shell(line, redis: redis.urls)
                #expect(result.exitCode == 0, "\(result)")
            }
        }

        /// The control of all tests here: a command of the same user is stopped, and told to be.
        @Test
        func aCommandOfTheSameUserIsStopped() async throws {
            try await withOtherUser { user, redis in
                let running = try user.redlock(["run", "--json", "--max-hold", "1s", "x", "--", "sleep", "60"], redis)
                let result = try await running.result()
                #expect(result.exitCode == 75 && result.event("unstoppable") == nil, "\(result)")
                #expect((result.event("error")?["message"] as? String)?.contains("was stopped") == true)
            }
        }

        @Test
        func aSignalThatDidNotArriveIsNotToldAsHandedOn() async throws {
            try await withOtherUser { user, redis in
                let running = try user.redlock(["run", "--json", "x", "--"] + user.asRoot("echo up; sleep 2"), redis)
                try await running.waitFor("up")
                running.send(SIGTERM)
                let result = try await running.result()
                #expect(result.event("signal") == nil && result.exitCode == 0, "\(result)")
                // The warning about the other user may come first.
                let warnings = result.events.filter { $0["event"] as? String == "warning" }
                #expect(warnings.contains { ($0["message"] as? String)?.contains("TERM was not forwarded") == true })
            }
        }

        @Test(arguments: ["run", "elect"])
        func aLostLockIsToldToHaveEndedUnderTheCommand(_ subcommand: String) async throws {
            try await withOtherUser { user, redis in
                let running = try user.redlock(
                    [subcommand, "--json", "--ttl", "3s", "x", "--"] + user.asRoot("echo up; sleep 6; echo down"),
                    redis
                )
                try await running.waitFor("up")
                try await redis[0].pause()
                try await redis[1].pause()
                try await running.waitFor("overrun")
                try await redis[0].resume()
                try await redis[1].resume()
                #expect(!running.output.contains("down"))
                if subcommand == "elect" {
                    // Once more, and not before the first command has ended.
                    try await running.waitFor("campaigning again")
                    try await eventually("the next term") { running.output.contains("down\nup") }
                    running.send(SIGKILL)
                } else {
                    let result = try await running.result()
                    #expect(result.exitCode == 75)
                    let message = try #require(result.event("error")?["message"] as? String)
                    #expect(message.contains("outlived the lock"))
                }
                let events = try await running.result().events
                let unstoppable = try #require(events.first { $0["event"] as? String == "unstoppable" })
                #expect(unstoppable["keepsLock"] as? Bool == false)
            }
        }

        @Test
        func whatTheCommandStartedAsAnotherUserIsWaitedFor() async throws {
            try await withOtherUser { user, redis in
                let inner = user.asRoot("echo up; sleep 8").map { "'\($0)'" }.joined(separator: " ")
                let running = try user.redlock(
                    ["run", "--json", "--ttl", "3s", "--max-hold", "1s", "x", "-c", "\(inner); true"],
                    redis
                )
                try await running.waitFor("unstoppable")
                // The shell has ended, and what it started has not.
                try await running.waitFor("exited")
                try await Task.sleep(for: .milliseconds(500))
                let second = try await Executable.run(["run", "-n", "x", "--", "true"], redis: redis.urls)
                #expect(second.exitCode == 1, "what the command started still runs: \(second)")
                let result = try await running.result()
                #expect(result.exitCode == 75)
                let message = try #require(result.event("error")?["message"] as? String)
                #expect(message.contains("the lock was kept until it had ended"))
                #expect(message.contains(/sleep\[\d+\]/), "\(message)")
            }
        }

        /// Like sudo, the wrapper suspends itself when its child is suspended; it exits with 0 when that is killed.
        @Test(arguments: ["False", "True"])
        func aKillBelowAWrapperOfAnotherUserIsReported(hasOwnSession: String) async throws {
            try await withOtherUser { user, redis in
                let script = """
                    import os, signal, subprocess
                    child = subprocess.Popen(["sleep", "1000"], user=65534, start_new_session=\(hasOwnSession))
                    print(os.getpid(), flush=True)
                    if os.WIFSTOPPED(os.waitpid(child.pid, os.WUNTRACED)[1]): signal.raise_signal(signal.SIGSTOP)
                    """
                let running = try user.redlock(
                    ["run", "--max-hold", "6s", "x", "--"] + user.asRoot("exec python3 -c '\(script)'"),
                    redis
                )
                try await eventually("the wrapper's id") { !processIDs(in: running.output).isEmpty }
                running.send(SIGSTOP)
                try await eventually("the wrapper's exit") {
                    !processIDs(in: running.output).contains(where: isRunning)
                }
                running.send(SIGCONT)
                let result = try await running.result()
                #expect(result.exitCode == 75, "\(result)")
            }
        }

        @Test
        func aCommandThatEndsAfterTheExpiryWhileRedlockIsSuspendedIsAnOverrun() async throws {
            try await withOtherUser { user, redis in
                let running = try user.redlock(
                    ["run", "--json", "--ttl", "3s", "x", "--"] + user.asRoot("echo $$; exec sleep 100"),
                    redis
                )
                try await eventually("the command's id") { !processIDs(in: running.output).isEmpty }
                let command = processIDs(in: running.output)[0]
                running.send(SIGSTOP)
                _ = try await Executable.run(["run", "x", "--", "true"], redis: redis.urls)
                kill(command, SIGTERM)
                try await eventually("the command's end") { kill(command, 0) != 0 }
                running.send(SIGCONT)
                let result = try await running.result()
                #expect(result.exitCode == 75 && result.event("overrun") != nil, "\(result)")
            }
        }

        @Test(arguments: [false, true])
        func aProcessThatCannotBeKilledIsNotResumed(isLockLost: Bool) async throws {
            try await withOtherUser { user, redis in
                let inner = user.asRoot("echo $$; exec sleep 100").map { "'\($0)'" }.joined(separator: " ")
                let running = try user.redlock(["run", "x", "-c", "sleep 100 & echo $!; \(inner) & wait"], redis)
                try await eventually("two ids") { processIDs(in: running.output).count == 2 }
                let ids = processIDs(in: running.output)
                defer { kill(ids[1], SIGKILL) }
                kill(ids[1], SIGSTOP)
                try await eventually("the suspension") { try isSuspended(ids[1]) }
                if isLockLost {
                    for server in redis.servers { _ = try await server.send("DEL", "redlock:lock:x") }
                    try await running.waitFor("cannot be sent")
                } else {
                    running.send(SIGKILL)
                }
                try await eventually("the kill") { kill(ids[0], 0) != 0 }
                #expect(try isSuspended(ids[1]))
                if isLockLost { running.send(SIGKILL) }
            }
        }

        /// The control: with the lock kept after `--max-hold`, the command is resumed, so that it can finish.
        @Test(arguments: [true, false])
        func aCommandThatIsSuspendedAfterTheLossIsNotResumed(isLockLost: Bool) async throws {
            try await withOtherUser { user, redis in
                let limit = isLockLost ? [] : ["--max-hold", "1s"]
                let running = try user.redlock(
                    ["run"] + limit + ["x", "--"] + user.asRoot("echo $$; exec sleep 100"),
                    redis
                )
                try await eventually("the command's id") { !processIDs(in: running.output).isEmpty }
                let command = processIDs(in: running.output)[0]
                defer { kill(command, SIGKILL) }
                if isLockLost { for server in redis.servers { _ = try await server.send("DEL", "redlock:lock:x") } }
                try await running.waitFor("cannot be sent")
                kill(command, SIGSTOP)
                if isLockLost { try await eventually("the suspension") { try isSuspended(command) } }
                running.send(SIGCONT)
                // The second refusal is handled after every earlier signal, whatever its number.
                for (signal, name) in [(SIGUSR1, "USR1"), (SIGUSR2, "USR2")] {
                    running.send(signal)
                    try await running.waitFor("\(name) was not forwarded")
                }
                #expect(try isSuspended(command) == isLockLost)
            }
        }

        /// With `--max-hold`, the shell has ended and only its step remains.
        @Test(arguments: [[], ["--max-hold", "1s"]])
        func redlockIsNotSuspendedWhileAStepWouldContinue(limit: [String]) async throws {
            try await withOtherUser { user, redis in
                let inner = user.asRoot("echo $$; exec sleep 100").map { "'\($0)'" }.joined(separator: " ")
                let running = try user.redlock(["run"] + limit + ["x", "-c", "\(inner); true"], redis)
                try await eventually("the step's id") { !processIDs(in: running.output).isEmpty }
                let step = processIDs(in: running.output)[0]
                defer { kill(step, SIGKILL) }
                if !limit.isEmpty { try await running.waitFor("the command cannot be stopped") }
                running.send(SIGTSTP)
                try await running.waitFor("cannot be suspended")
                kill(step, SIGKILL)
                #expect(try await running.result().exitCode == (limit.isEmpty ? 0 : 75))
            }
        }

        /// The control is a job that the guardian can kill.
        @Test(arguments: [false, true])
        func aWorkerIsNotSuspendedWhileAJobWouldContinue(isKillable: Bool) async throws {
            try await withOtherUser { user, redis in
                let script = "echo job $$; exec sleep 100"
                let words = isKillable ? ["sh", "-c", script] : user.asRoot(script)
                let line = words.map { "'\($0)'" }.joined(separator: " ")
                let crontab = "\(user.folder)/crontab"
                try "HOME=/\n#: name=job\n@every 1s exec \(line)\n".write(
                    toFile: crontab,
                    atomically: true,
                    encoding: .utf8
                )
                let ledger = "\(redis.urls[0])?allow-data-loss=true"
                let running = try user.redlock(["schedule", "run", crontab, "--ledger", ledger], redis)
                defer { running.send(SIGKILL) }
                try await eventually("the job's id") { !processIDs(in: running.output).isEmpty }
                defer { for id in processIDs(in: running.output) { kill(id, SIGKILL) } }
                running.send(SIGTSTP)
                if isKillable { return try await eventually("the suspension") { try isSuspended(running.processID) } }
                try await running.waitFor("cannot be suspended")
                #expect(try !isSuspended(running.processID))
            }
        }

        private func isSuspended(_ id: pid_t) throws -> Bool {
            try String(contentsOfFile: "/proc/\(id)/stat", encoding: .utf8).contains(") T ")
        }
    }

    /// A user who may not signal what runs as root, and a program by which that user starts it.
    struct OtherUser {
        private static let identifier = "65534"
        private static let setpriv = "/usr/bin/setpriv"
        let folder: String

        static var isAvailable: Bool {
            geteuid() == 0 && FileManager.default.isExecutableFile(atPath: setpriv)
        }

        init(in folder: String) throws {
            self.folder = folder
            // The user may not be able to reach what was built, nor take the rights of a file elsewhere.
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: folder)
            for (source, name, mode) in [(Executable.path, "redlock", 0o755), (Self.setpriv, "as-root", 0o4755)] {
                try FileManager.default.copyItem(atPath: source, toPath: "\(folder)/\(name)")
                try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: "\(folder)/\(name)")
            }
        }

        func redlock(_ arguments: [String], _ redis: LocalRedisSet) throws -> Executable.Running {
            let identity = ["--reuid", Self.identifier, "--regid", Self.identifier, "--clear-groups"]
            return try Executable.Running(
                program: Self.setpriv,
                identity + ["\(folder)/redlock"] + arguments,
                redis: redis.urls
            )
        }

        /// A command that runs a shell line as root, whatever user starts it.
        func asRoot(_ line: String) -> [String] { ["\(folder)/as-root", "--ruid", "0", "sh", "-c", line] }
    }

    private func withOtherUser(_ body: (OtherUser, LocalRedisSet) async throws -> Void) async throws {
        let folder = FileManager.default.temporaryDirectory.path + "/other-user-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let user = try OtherUser(in: folder)
        try await withEnrolledRedis(nodes: 3) { redis in try await body(user, redis) }
    }
#endif
