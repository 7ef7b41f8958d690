// SPDX-License-Identifier: Apache-2.0

#if os(Linux)
    import Foundation
    import TestSupport
    import Testing

    /// The time limit of `make test`, applied to this test program.
    @Suite
    struct TimeLimitTests {
        @Test
        func hangFailsOneTestAndTheOthersRun() async throws {
            let root = URL(fileURLWithPath: #filePath + "/../../..").standardized.path
            let result = try await Executable.shell(
                """
                ulimit -c 0
                "$ROOT/.scripts/run_tests.py" --limit 10 --filter TimeLimitSubjects "$PROGRAM"
                """,
                environment: [
                    "ROOT": root, "PROGRAM": BuiltProgram.path("redlockPackageTests.xctest"), "REDLOCK_TEST_HANG": "1",
                    "SWIFT_BACKTRACE": "enable=no",
                ]
            )
            #expect(result.exitCode == 1 && result.output.hasSuffix("2 passed, 1 failed\n"), "\(result.output)")
            #expect(result.output.contains(/blocks\(\).* exceeded the time limit/))
        }
    }

    /// The input of the test above; skipped in every other run.
    @Suite(.enabled(if: ProcessInfo.processInfo.environment["REDLOCK_TEST_HANG"] != nil))
    struct TimeLimitSubjects {
        @Test
        func before() {}

        @Test
        func blocks() { while true { pause() } }

        @Test
        func follows() {}
    }
#endif
