// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// Processes of a job that have left the command's process group.
    @Suite(.timeLimit(.minutes(2)))
    struct DescendantTests {
        /// A process that ignores TERM, and prints its id.
        private static let step = #"sh -c 'trap "" TERM; echo $$; exec sleep 100'"#
        /// Prints the ids of the guardian, an orphaned daemon and a step in its own group.
        private static let script = "\(closeDescriptors) echo $PPID; (setsid \(step) &); timeout 1h \(step); true"
        /// A daemon that leaves an unreaped child in the command's group, and prints its id.
        private static let zombieParent = """
            import os, time
            os.fork() or os._exit(0)
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
            os.setsid()
            print(os.getpid(), flush=True)
            time.sleep(100)
            """

        enum Ending: CaseIterable {
            case loss, maximumHold, forwardedSignal, supervisorKilled, supervisorSuspended, guardianKilled
        }

        private func processes(_ count: Int, of running: Executable.Running) async throws -> [pid_t] {
            try await eventually("\(count) process ids") { processIDs(in: running.output).count >= count }
            return processIDs(in: running.output)
        }

        @Test(arguments: Ending.allCases)
        func everyDescendantEndsWithTheJob(_ ending: Ending) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let options = ["--ttl", "3s", "-k", "200ms"] + (ending == .maximumHold ? ["--max-hold", "2s"] : [])
                let running = try Executable.Running(
                    ["run"] + options + ["a", "--", "bash", "-c", Self.script],
                    redis: redis.urls
                )
                let ids = try await processes(3, of: running)
                switch ending {
                case .loss: _ = try await redis[0].send("DEL", "redlock:lock:a")
                case .maximumHold: break
                case .forwardedSignal: running.send(SIGTERM)
                case .guardianKilled: kill(ids[0], SIGKILL)
                case .supervisorKilled, .supervisorSuspended:
                    running.send(ending == .supervisorKilled ? SIGKILL : SIGSTOP)
                    try await eventually("the guardian's kill") { !ids.dropFirst().contains(where: isRunning) }
                    if ending == .supervisorSuspended { running.send(SIGCONT) }
                }
                let result = try await running.result()
                #expect(!ids.dropFirst().contains(where: isRunning), "\(result)")
                let codes: [Ending: Int32] = [.forwardedSignal: 143, .guardianKilled: 137, .supervisorKilled: 9]
                #expect(result.exitCode == codes[ending] ?? 75, "\(result)")
                if ending == .forwardedSignal { #expect(result.errors.contains("[\(ids[1])]"), "\(result)") }
                try await eventually("the guardian's exit") { !isRunning(ids[0]) }
            }
        }

        /// A thread has its own list of children, and this one is longer than a read.
        @Test
        func theGuardianFindsADaemonBehindZombies() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script = """
                    import os, threading, time
                    def start():
                        for _ in range(1500): os.posix_spawn("/bin/true", ["true"], {})
                        print(os.posix_spawn("/bin/sleep", ["sleep", "1000"], {}, setsid=True), flush=True)
                        time.sleep(1000)
                    threading.Thread(target=start).start()
                    """
                let running = try Executable.Running(["run", "a", "--", "python3", "-c", script], redis: redis.urls)
                let daemon = try await processes(1, of: running)[0]
                running.send(SIGKILL)
                try await eventually("the guardian's kill") { !isRunning(daemon) }
            }
        }

        /// The guardian acts first, so `redlock` never sees the job alive after the expiry; the control is on time.
        @Test(arguments: [SIGCONT, SIGKILL, nil])
        func aKillAfterTheExpiryIsReported(lateSignal: Int32?) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let limit = lateSignal == nil ? "--max-hold" : "--ttl"
                let running = try Executable.Running(
                    ["run", "--json", limit, "3s", "a", "-c", "echo $PPID; echo $$; exec sleep 100"],
                    redis: redis.urls
                )
                let ids = try await processes(2, of: running)
                running.send(SIGSTOP)
                if let lateSignal {
                    kill(ids[0], SIGSTOP)
                    try await eventually("the expiry") { try await redis[0].send("EXISTS", "redlock:lock:a") == "0" }
                    kill(ids[0], lateSignal)
                }
                try await eventually("the command's end") { !isRunning(ids[1]) }
                running.send(SIGCONT)
                let result = try await running.result()
                #expect(result.exitCode == 75 && (result.event("overrun") == nil) == (lateSignal == nil), "\(result)")
            }
        }

        /// The control: a guardian that keeps running sees that the command ends in time.
        @Test(arguments: ["guardian first", "redlock first", "control"])
        func anExitAtAnUnknownTimeIsNeitherASuccessNorAStop(order: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script = "trap 'exit 0' USR1; echo $PPID; echo $$; while :; do sleep 0.05; done"
                let running = try Executable.Running(["run", "--max-hold", "6s", "a", "-c", script], redis: redis.urls)
                let ids = try await processes(2, of: running)
                let limit = ContinuousClock.now + .seconds(6)
                running.send(SIGSTOP)
                if order != "control" {
                    kill(ids[0], SIGSTOP)
                    try await Task.sleep(until: limit)
                }
                kill(ids[1], SIGUSR1)
                try await eventually("the command's end") { !isRunning(ids[1]) }
                if order == "guardian first" { kill(ids[0], SIGCONT) }
                if order != "redlock first" { try await eventually("the reaping") { kill(ids[1], 0) != 0 } }
                running.send(SIGCONT)
                let result = try await running.result()
                #expect(result.exitCode == (order == "control" ? 0 : 75), "\(result)")
                #expect(result.errors.contains("exited with 0, but was not known") == (order != "control"), "\(result)")
            }
        }

        /// The control: without a daemon, the guardian has nothing to kill.
        @Test(arguments: [true, false])
        func aDaemonThatWasKilledAfterANormalExitIsReported(hasDaemon: Bool) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script =
                    (hasDaemon ? "setsid sleep 100 & " : "")
                    + "trap 'exit 0' USR1; echo $$; echo ${!:-$$}; while :; do sleep 0.05; done"
                let running = try Executable.Running(["run", "--max-hold", "5s", "a", "-c", script], redis: redis.urls)
                let ids = try await processes(2, of: running)
                running.send(SIGSTOP)
                kill(ids[0], SIGUSR1)
                try await eventually("the end of the job") { kill(ids[1], 0) != 0 }
                running.send(SIGCONT)
                let result = try await running.result()
                #expect(result.errors.contains("stopped with KILL") == hasDaemon, "\(result)")
            }
        }

        /// Also the control: the same processes survive unless they are stopped.
        @Test(arguments: [false, true])
        func aNormalExitLeavesDaemonsAndAwaitsOrKillsTheRest(killsBackground: Bool) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script = "\(closeDescriptors) head -1 <(setsid \(Self.step)); head -1 <(timeout 1h \(Self.step))"
                let running = try Executable.Running(
                    ["run"] + (killsBackground ? ["--kill-background"] : []) + ["a", "--", "bash", "-c", script],
                    redis: redis.urls
                )
                let ids = try await processes(2, of: running)
                defer { for id in ids where isRunning(id) { kill(id, SIGKILL) } }
                if !killsBackground {
                    try await running.waitFor("keeping the lock until")
                    #expect(try await Executable.run(["status", "a"], redis: redis.urls).exitCode == 0)
                    kill(ids[1], SIGKILL)
                }
                let result = try await running.result()
                #expect(result.exitCode == 0 && ids.map(isRunning) == [true, false], "\(result)")
                #expect(ids.map { result.errors.contains("[\($0)]") } == [false, !killsBackground], "\(result)")
            }
        }

        /// The session's leader is outside the namespace, so its id is 0.
        @Test(.enabled(if: isAllowedToUnshare, "needs the right to create namespaces"))
        func aDaemonDoesNotKeepTheLockInAPIDNamespace() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let result = try await Executable.shell(
                    #"unshare -pf --kill-child --mount-proc bash -c 'id=$($REDLOCK run --kill-background a -- bash -c "$JOB") && kill -0 $id'"#,
                    redis: redis.urls,
                    environment: ["JOB": "\(closeDescriptors) head -1 <(setsid \(Self.step))"]
                )
                #expect(result.exitCode == 0 && result.errors.isEmpty, "\(result)")
            }
        }

        @Test
        func aCommandThatJoinsAnotherGroupReceivesForwardedSignals() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script = """
                    import os, time
                    other = os.fork() or time.sleep(100) or os._exit(0)
                    os.setpgid(other, other)
                    os.setpgid(0, other)
                    print(other, flush=True)
                    time.sleep(100)
                    """
                let running = try Executable.Running(["run", "a", "--", "python3", "-c", script], redis: redis.urls)
                let other = try await processes(1, of: running)[0]
                running.send(SIGTERM)
                let result = try await running.result()
                #expect(result.exitCode == 143 && !isRunning(other), "\(result)")
            }
        }

        /// A renewal also resumes the guardian, but the first is due after the test's time limit.
        @Test(arguments: ["kill -STOP $PPID", "sleep 0.1; kill -STOP $PPID"])
        func aSuspendedGuardianDoesNotDelayTheRelease(job: String) async throws {
            try await withLocalRedis(nodes: 1) { redis in
                let result = try await Executable.shell(
                    """
                    $REDLOCK init --max-ttl 10m || exit
                    for round in 1 2 3 4 5 6 7 8; do $REDLOCK run --max-ttl 10m --ttl 10m a -c '\(job)' || exit; done
                    """,
                    redis: redis.urls
                )
                #expect(result.exitCode == 0, "\(result)")
            }
        }

        @Test(arguments: [("", "true", 0), ("--kill-background", "true", 0), ("", "kill -KILL $PPID; sleep 9", 137)])
        func aZombieIsNotARemainingProcess(option: String, ending: String, exitCode: Int) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                // With an inherited child, a killed guardian's daemons survive.
                let result = try await Executable.shell(
                    #"(\#(closeDescriptors) exec sleep 100) & echo $!; exec $REDLOCK run \#(option) a -- bash -c "$JOB""#,
                    redis: redis.urls,
                    environment: [
                        "JOB": #"\#(closeDescriptors) head -1 <(python3 -c "$DAEMON"); \#(ending)"#,
                        "DAEMON": Self.zombieParent,
                    ]
                )
                let ids = processIDs(in: result.output)
                defer { for id in ids where isRunning(id) { kill(id, SIGKILL) } }
                #expect(result.exitCode == exitCode && ids.map(isRunning) == [true, true], "\(result)")
                #expect(!result.errors.contains("background processes"), "\(result)")
            }
        }

        /// Each generation inherits a file lock, which is free only when none is left; the last creates `survived`.
        @Test(arguments: [
            ("--kill-background", #"head -1 <(exec python3 -c "$DAEMON" 3>&-); chain"#),
            ("--kill-background", "timeout 1m bash -c chain; (setsid sleep 1 3>&- &)"),
            ("-k 100ms", "chain; kill -KILL $$"),
            ("", "timeout 1m bash -c chain; kill -KILL $PPID"),
            ("", "timeout 1m bash -c chain; kill -KILL $SUPERVISOR"),
        ])
        func aProcessThatKeepsForkingAndExitingIsKilled(options: String, job: String) async throws {
            try await withFolder { folder in
                try await withEnrolledRedis(nodes: 1) { redis in
                    let result = try await Executable.shell(
                        #"""
                        cd "$FOLDER"; \#(closeDescriptors)
                        chain() { touch started; trap '' TERM; perl -MPOSIX -e 'fork and _exit 0 for 1..15000; open F, ">survived"'; }
                        export -f chain
                        for round in 1 2 3; do
                            (SUPERVISOR=$BASHPID exec "$REDLOCK" run \#(options) $round -- bash -c "exec 3>alive; flock 3; $JOB")
                            flock alive test ! -e survived && rm started || exit 1
                        done
                        """#,
                        redis: redis.urls,
                        environment: ["FOLDER": folder.path, "DAEMON": Self.zombieParent, "JOB": job]
                    )
                    for id in processIDs(in: result.output) where isRunning(id) { kill(id, SIGKILL) }
                    #expect(result.exitCode == 0, "\(result)")
                }
            }
        }

        @Test(arguments: ["kill -KILL $PPID", "kill -TERM $PPID"])
        func aChildThatRedlockInheritedIsNotTheJobs(_ ending: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let result = try await Executable.shell(
                    "(\(closeDescriptors) exec sleep 100) & echo $!; exec $REDLOCK run a -c 'sleep 100 & echo $!; sleep 0.2; \(ending); wait'",
                    redis: redis.urls
                )
                let ids = processIDs(in: result.output)
                defer { for id in ids where isRunning(id) { kill(id, SIGKILL) } }
                #expect(ids.map(isRunning) == [true, false], "\(result)")
                #expect(result.exitCode == (ending.contains("KILL") ? 137 : 143), "\(result)")
            }
        }

        @Test
        func aStepMayCleanUpAfterItsShellHasDied() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let step = #"setsid sh -c 'trap "sleep 0.1; echo clean; exit" TERM; sleep 100 & wait'; true"#
                let result = try await Executable.run(["run", "--max-hold", "5s", "a", "-c", step], redis: redis.urls)
                #expect(result.exitCode == 75 && result.output == "clean\n", "\(result)")
            }
        }

        @Test(arguments: [(SIGINT, "flock -s /dev/null"), (SIGHUP, ""), (SIGTERM, "\(Executable.path) run b --")])
        func aCleanupIsNotAbortedByASecondSignal(signal: Int32, wrapper: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let step =
                    #"sh -c 'trap "trap - INT TERM; sleep 0.3; echo clean; exit" HUP INT TERM; sleep 100 & sleep 0.1; echo $$; wait'"#
                let script = signal == SIGINT ? "exec \(wrapper) \(step)" : "\(wrapper) \(step); true"
                let running = try Executable.Running(["run", "a", "-c", script], redis: redis.urls)
                _ = try await processes(1, of: running)
                running.send(signal)
                let result = try await running.result()
                #expect(result.output.hasSuffix("clean\n") && !result.errors.contains("killing"), "\(result)")
            }
        }

        @Test(arguments: [
            #"trap "" INT; timeout 9 sleep 1"#, #"trap "" INT QUIT; env --default-signal sleep 1"#,
        ])
        func aCleanupMayIgnoreInterruptsAndStartCommands(_ cleanup: String) async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let step = "trap '\(cleanup); echo cleanup $?; exit' INT; echo $$; while :; do sleep 0.1; done"
                // It exits a quarter of a second after the interrupt, while the cleanup runs.
                let wrapper = """
                    import signal, subprocess, sys, time
                    signal.signal(signal.SIGINT, lambda *_: (time.sleep(0.25), sys.exit(130)))
                    subprocess.Popen(sys.argv[1:]).wait()
                    """
                let running = try Executable.Running(
                    ["run", "a", "--", "python3", "-c", wrapper, "sh", "-c", step],
                    redis: redis.urls
                )
                _ = try await processes(1, of: running)
                running.send(SIGINT)
                let result = try await running.result()
                #expect(result.output.hasSuffix("cleanup 0\n"), "\(result)")
            }
        }

        @Test
        func aReloadDoesNotCancelAnInterrupt() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let script = "trap 'echo $$' TERM; trap 'exit 0' HUP; setsid \(Self.step) & while :; do sleep 0.1; done"
                let running = try Executable.Running(["run", "-k", "200ms", "a", "-c", script], redis: redis.urls)
                let daemon = try await processes(1, of: running)[0]
                running.send(SIGTERM)
                _ = try await processes(2, of: running)
                running.send(SIGHUP)
                let result = try await running.result()
                #expect(result.exitCode == 0 && !isRunning(daemon), "\(result)")
            }
        }

        @Test
        func aSignalToRedlockAndItsGuardianCountsOnce() async throws {
            try await withEnrolledRedis(nodes: 1) { redis in
                let running = try Executable.Running(
                    ["run", "--json", "a", "-c", "trap '' USR1; echo $PPID; sleep 100"],
                    redis: redis.urls
                )
                let guardian = try await processes(1, of: running)[0]
                running.send(SIGUSR1)
                kill(guardian, SIGUSR1)
                kill(guardian, SIGTERM)
                let forwarded = try await running.result().events.filter { $0["event"] as? String == "signal" }
                #expect(forwarded.map { $0["signal"] as? String } == ["USR1", "TERM"])
            }
        }

        #if SQLite
            @Test
            func cancellingARunSparesTheOtherJobsOfTheWorker() async throws {
                try await withFolder { folder in
                    try await withEnrolledRedis(nodes: 1) { redis in
                        try Data(Self.script.utf8).write(to: folder.appending(path: "job"))
                        let crontab = ["first", "second"].map { scheduledTask($0, "exec bash \(folder.path)/job") }
                            .joined(separator: "\n")
                        try Data(crontab.utf8).write(to: folder.appending(path: "crontab"))
                        let environment = Executable.environment(
                            redis.urls,
                            ["REDLOCK_LEDGER": "sqlite:\(folder.path)/ledger"]
                        )
                        func schedule(_ words: String...) async throws -> String {
                            try await Executable.Running(["schedule"] + words, environment: environment).result().output
                        }
                        let worker = try Executable.Running(
                            ["schedule", "run", folder.path + "/crontab"],
                            environment: environment
                        )
                        try await worker.waitFor("ready for")
                        _ = try await schedule("trigger", "first")
                        _ = try await processes(3, of: worker)
                        _ = try await schedule("trigger", "second")
                        let ids = try await processes(6, of: worker)
                        _ = try await schedule("cancel", "first")
                        try await eventually("the cancellation") {
                            try await schedule("runs", "first").contains("cancelled")
                        }
                        #expect(ids.map(isRunning) == [false, false, false, true, true, true])
                        worker.send(SIGKILL)
                        try await eventually("the guardian's kill") { !ids.contains(where: isRunning) }
                    }
                }
            }
        #endif
    }
#endif
