// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// A job ends with its guardian, whenever that is killed.
    @Suite(.timeLimit(.minutes(2)))
    struct KilledGuardianTests {
        /// Prints the id of a process that is orphaned shortly after the guardian's death.
        private static let victim = #"setsid sh -c "sleep 100 & echo \$!; kill -KILL $PPID; sleep 0.2"; true"#

        /// Prolongs any interval in which `redlock` adopts no orphans.
        private static let slowAdoption = """
            int prctl(int option, long a, long b, long c, long d) {
                int result = syscall(SYS_prctl, option, a, b, c, d);
                if (option == PR_SET_CHILD_SUBREAPER && a == 0) sleep(2);
                return result;
            }
            """
        /// Lets the command run before its guardian has reported it.
        private static let slowStartup = """
            ssize_t write(int file, const void *data, size_t size) {
                char name[16];
                syscall(SYS_prctl, PR_GET_NAME, name);
                if (__builtin_strcmp(name, "lock-guardian") == 0) sleep(1);
                return syscall(SYS_write, file, data, size);
            }
            """

        /// Returns the environment that preloads a C function.
        private func preloading(_ source: String, in folder: URL) async throws -> [String: String] {
            let library = folder.appending(path: "delay.so").path
            let result = try await Executable.shell(
                #"clang -include unistd.h -include sys/syscall.h -include linux/prctl.h -shared -fPIC -xc - -o "$OUT" <<<"$IN""#,
                environment: ["IN": source, "OUT": library]
            )
            try #require(result.exitCode == 0, "\(result)")
            return ["LD_PRELOAD": library]
        }

        /// Runs a Bash script that kills its guardian, and checks that the process whose id it prints has ended.
        private func expectNoSurvivor(of script: String, arguments: [String] = [], delay: String) async throws {
            try await withFolder { folder in
                try await withEnrolledRedis(nodes: 1) { redis in
                    let result = try await Executable.run(
                        ["run", "a", "--", "bash", "-c", closeDescriptors + script] + arguments,
                        redis: redis.urls,
                        environment: try await preloading(delay, in: folder)
                    )
                    let process = try #require(processIDs(in: result.output).first, "\(result)")
                    defer { if isRunning(process) { kill(process, SIGKILL) } }
                    #expect(result.exitCode == 137 && !isRunning(process), "\(result)")
                }
            }
        }

        @Test(arguments: [false, true])
        func noOrphanSurvives(duringStartup: Bool) async throws {
            try await expectNoSurvivor(of: Self.victim, delay: duringStartup ? Self.slowStartup : Self.slowAdoption)
        }

        /// The inner guardian is delayed, so the outer `redlock` has to end the inner job.
        @Test
        func aNestedJobEndsAfterItsRedlockHasDied() async throws {
            try await expectNoSurvivor(
                of: #"export OUTER=$PPID INNER=$$; exec "$0" run b -c "$1""#,
                arguments: [Executable.path, "echo $$; kill -KILL $INNER $OUTER; exec sleep 100"],
                delay: Self.slowStartup
            )
        }

        /// Each generation inherits a file lock, which is free only when none is left.
        ///
        /// The killer races the generations for the processors.
        @Test(.tags(.load))
        func aProcessThatKeepsRespawningEnds() async throws {
            try await withFolder { folder in
                try await withEnrolledRedis(nodes: 1) { redis in
                    let result = try await Executable.shell(
                        #"""
                        cd "$FOLDER"; \#(closeDescriptors)
                        echo '[ -e respawn ] && { setsid sh respawn & }' >respawn
                        "$REDLOCK" run a -c 'exec 3>alive; flock 3; for i in 1 2 3 4; do sh respawn; done; sleep 0.1; kill -KILL $PPID'
                        flock --nonblock alive rm respawn
                        """#,
                        redis: redis.urls,
                        environment: ["FOLDER": folder.path]
                    )
                    #expect(result.exitCode == 0, "\(result)")
                }
            }
        }

        #if SQLite
            @Test
            func aWorkerDistinguishesItsOrphansFromTheDaemonOfAnotherJob() async throws {
                try await withFolder { folder in
                    try await withEnrolledRedis(nodes: 1) { redis in
                        let scripts = [
                            "victim": "touch started; until [ -s daemon.id ]; do sleep 0.05; done; sleep 0.5;"
                                + "exec >orphan.id; \(Self.victim)",
                            "daemon":
                                "until [ -e started ]; do sleep 0.05; done; setsid sleep 100 & echo $! >daemon.id",
                        ]
                        var crontab = ""
                        for (name, script) in scripts {
                            let file = folder.appending(path: name)
                            try Data("cd \(folder.path); \(closeDescriptors) \(script)".utf8).write(to: file)
                            crontab += scheduledTask(name, "exec bash \(file.path)")
                        }
                        try Data(crontab.utf8).write(to: folder.appending(path: "crontab"))
                        let environment = try await preloading(Self.slowAdoption, in: folder)
                            .merging(["REDLOCK_LEDGER": "sqlite:\(folder.path)/ledger"]) { $1 }
                        func schedule(_ words: String...) async throws -> String {
                            try await Executable.run(["schedule"] + words, redis: redis.urls, environment: environment)
                                .output
                        }
                        let worker = try Executable.Running(
                            ["schedule", "run", folder.path + "/crontab"],
                            environment: Executable.environment(redis.urls, environment)
                        )
                        try await worker.waitFor("ready for")
                        for name in scripts.keys { _ = try await schedule("trigger", name) }
                        try await eventually("the failure") { try await schedule("runs", "victim").contains("failed") }
                        let processes = try ["orphan.id", "daemon.id"].flatMap {
                            processIDs(in: try String(contentsOf: folder.appending(path: $0), encoding: .utf8))
                        }
                        defer { for id in processes where isRunning(id) { kill(id, SIGKILL) } }
                        #expect(processes.map(isRunning) == [false, true])
                        worker.send(SIGTERM)
                        _ = try await worker.result()
                        #expect(processes.map(isRunning) == [false, true])
                    }
                }
            }
        #endif
    }
#endif
