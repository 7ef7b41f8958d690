// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// `acquire` holds its lock for the calling process, or for a supervised process.
    @Suite(.timeLimit(.minutes(3)))
    struct CallerLockTests {
        private func script(_ line: String, shell: String = "/bin/bash", _ redis: LocalRedisSet) throws
            -> Executable.Running
        {
            // The thread that starts the process blocks all signals, and a shell would keep that mask.
            try Executable.Running(
                program: "/usr/bin/env",
                ["--default-signal", shell, "-c", line.replacing("$REDLOCK", with: Executable.path)],
                redis: redis.urls
            )
        }

        private func exitCode(_ arguments: [String], _ redis: LocalRedisSet) async throws -> Int32 {
            try await Executable.run(arguments, redis: redis.urls).exitCode
        }

        @Test(arguments: [
            "token=$(ACQUIRE)", "token=$(ACQUIRE 2>&1 | cat)", "(umask 077; ACQUIRE; true)", "timeout 60 ACQUIRE",
            "sh -c 'ACQUIRE 2>&1'", "token=$(ACQUIRE; sleep 3)",
        ])
        func theLockLastsAsLongAsItsCaller(call: String) async throws {
            try await withLocalRedis(nodes: 1) { redis in
                let limit = ["--max-ttl", "2s"]
                #expect(try await exitCode(["init"] + limit, redis) == 0)
                let line = call.replacing("ACQUIRE", with: "$REDLOCK acquire --max-ttl 2s a")
                let caller = try script("\(line) >/dev/null; echo held; exec sleep 600", redis)
                try await caller.waitFor("held")
                #expect(try await exitCode(["run", "-w", "6s", "a"] + limit + ["--", "true"], redis) == 1)
                caller.send(SIGKILL)
                #expect(try await exitCode(["run", "-w", "60s", "a"] + limit + ["--", "true"], redis) == 0)
            }
        }

        @Test
        func aSubshellThatReadsTheTokenIsTheHolder() async throws {
            try await withLocalRedis(nodes: 1) { redis in
                let limit = ["--max-ttl", "2s"]
                #expect(try await exitCode(["init"] + limit, redis) == 0)
                let line = """
                    (token=$($REDLOCK acquire --max-ttl 2s a); me=$BASHPID; $REDLOCK status a | grep -qw $me && echo named; false)
                    echo ended; exec sleep 600
                    """
                let parent = try script(line, redis)
                try await parent.waitFor("named\nended")
                #expect(try await exitCode(["run", "-w", "30s", "a"] + limit + ["--", "true"], redis) == 0)
                withExtendedLifetime(parent) {}
            }
        }

        @Test
        func aFixedTTLIsAnnounced() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let result = try await Executable.run(["acquire", "--ttl", "2s", "a"], redis: redis.urls)
                #expect(result.errors.contains("\"a\" expires at"))
                #expect(try await exitCode(["run", "-w", "60s", "a", "--", "true"], redis) == 0)
            }
        }

        @Test(arguments: [
            "$REDLOCK acquire a >/dev/null; echo held; exec sleep 600",
            "$REDLOCK acquire --renew --max-hold 1m a >/dev/null; echo held",
            "exec $REDLOCK run --on-loss continue a -c 'echo held; sleep 600'",
        ])
        func aForcedReleaseRefusesAHolderThatCannotStop(line: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let holder = try script(line, redis)
                try await holder.waitFor("held")
                let refusal = try await Executable.run(["release", "--force", "a"], redis: redis.urls)
                #expect(refusal.exitCode == 1 && refusal.errors.contains("--now"), "\(refusal)")
                #expect(try await redis[0].send("KEYS", "redlock:stop:*") == "")
                #expect(try await exitCode(["run", "-n", "a", "--", "true"], redis) == 1)
                #expect(try await exitCode(["release", "--force", "--now", "a"], redis) == 0)
                withExtendedLifetime(holder) {}
            }
        }

        @Test
        func aSupervisedProcessOutlivesItsRelease() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let line = """
                    token=$($REDLOCK acquire --supervise $$ --ttl 1s a 2>&1)
                    REDLOCK_TOKEN=$token $REDLOCK release other; sleep 2; $REDLOCK status a >/dev/null && echo held
                    REDLOCK_TOKEN=$token $REDLOCK release a && sleep 2 && echo alive
                    """
                let result = try await script(line, redis).result()
                #expect(result.output == "held\nalive\n")
            }
        }

        @Test
        func aReleaseDuringTheStopDoesNotFreeTheLock() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let line = """
                    $REDLOCK acquire --supervise $$ other >/dev/null
                    export REDLOCK_TOKEN=$($REDLOCK acquire --supervise $$ --ttl 30s --max-hold 18s --kill-after 5s a)
                    (trap '' TERM; exec sleep 600) & echo $! held
                    trap '$REDLOCK release a; echo release $?; $REDLOCK status a >/dev/null; echo status $?; exit' TERM
                    wait
                    """
                let holder = try script(line, redis)
                let result = try await holder.result()
                #expect(result.output.hasSuffix("release 1\nstatus 0\n"), "\(result)")
                #expect(try await exitCode(["run", "-w", "60s", "a", "other", "--", "true"], redis) == 0)
                #expect(!processIDs(in: result.output).prefix(1).contains(where: isRunning))
                try await eventually { holder.errors.contains("maximum hold") }
            }
        }

        @Test
        func anExitWithoutAReleaseStopsDescendantsButNoDaemon() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let line = """
                    \(closeDescriptors) $REDLOCK acquire --supervise $$ a >/dev/null
                    (setsid sleep 600 & echo $!); sleep 3
                    sleep 600 & echo $!
                    """
                let processes = processIDs(in: try await script(line, redis).result().output)
                defer { kill(processes[0], SIGKILL) }
                #expect(try await exitCode(["run", "-w", "60s", "a", "--", "true"], redis) == 0)
                #expect(processes.map(isRunning) == [true, false])
            }
        }

        @Test(arguments: [
            (["--supervise", "1"], "--init"), (["--supervise", "0"], "no such process"),
            (["--supervise", "2", "--renew"], "mutually exclusive"), (["--kill-after", "1s"], "require --supervise"),
        ])
        func anImpossibleSupervisionIsRefused(options: [String], reason: String) async throws {
            let result = try await Executable.run(["acquire", "a"] + options, redis: Executable.absentServer)
            #expect(result.exitCode == 64 && result.errors.contains(reason), "\(result)")
        }
    }
#endif
