// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    /// A command whose exec blocks, as on a stalled file system.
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
    }
#endif
