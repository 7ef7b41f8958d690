// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// The steps of a start that depend on a file system, which may stall or disappear.
    @Suite(.timeLimit(.minutes(2)))
    struct SlowStartTests {
        /// Holds a file lease on a copy of echo, which blocks exec until this script closes the file.
        private static let prelude = """
            import fcntl, os, shutil, signal, subprocess, sys
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
            program = shutil.copy("/bin/echo", os.environ["FOLDER"])
            file = os.open(program, os.O_RDONLY)
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            run = [sys.argv[1], "run", "--ttl", "3s"]
            first = subprocess.Popen(run + ["a", "--", program, "first"])
            signal.sigwait([signal.SIGIO])

            """

        @Test(arguments: [
            // The control: the lock is renewed, and the command runs once the stall ends.
            (#"subprocess.run(run + ["-q", "-w", "4s", "a", "--", "echo", "second"])"#, "first\n0\n"),
            (#"first.kill(); subprocess.run(run + ["a", "--", "echo", "second"])"#, "second\n-9\n"),
            ("first.terminate(); first.wait()", "143\n"),
        ])
        func theJobIsSupervisedBeforeExecReturns(action: String, output: String) async throws {
            try await withFolder { folder in
                try await withEnrolledRedis(nodes: 1) { redis in
                    let result = try await Executable.shell(
                        #"python3 -c "$SCRIPT" "$REDLOCK""#,
                        redis: redis.urls,
                        environment: [
                            "FOLDER": folder.path,
                            "SCRIPT": Self.prelude + action + "\nos.close(file)\nprint(first.wait())",
                        ]
                    )
                    #expect(result.output == output, "\(result)")
                }
            }
        }

        #if SQLite
            @Test
            func aWorkingDirectoryThatDisappearedIsNamed() async throws {
                try await withFolder { folder in
                    try await withEnrolledRedis(nodes: 1) { redis in
                        let (home, crontab) = (folder.appending(path: "home"), folder.appending(path: "crontab"))
                        try FileManager.default.createDirectory(at: home, withIntermediateDirectories: false)
                        try Data("HOME=\(home.path)\n\(scheduledTask("job", "true"))".utf8).write(to: crontab)
                        let environment = Executable.environment(
                            redis.urls,
                            ["REDLOCK_LEDGER": "sqlite:\(folder.path)/ledger"]
                        )
                        func schedule(_ words: String...) throws -> Executable.Running {
                            try Executable.Running(["schedule"] + words, environment: environment)
                        }
                        let worker = try schedule("run", crontab.path)
                        try await worker.waitFor("ready for")
                        try FileManager.default.removeItem(at: home)
                        _ = try await schedule("trigger", "job").result()
                        try await worker.waitFor("cannot be started in \(home.path)")
                        worker.send(SIGTERM)
                        #expect(try await worker.result().exitCode == 0)
                    }
                }
            }
        #endif
    }
#endif
