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
                folder=$(mktemp -d) && trap 'rm -r "$folder"' EXIT && ulimit -c 0
                "$ROOT/.scripts/limit_tests.py" 15 "$folder/report.xml" "$PROGRAM" --testing-library swift-testing \
                    --no-parallel --filter TimeLimitSubjects >&2
                echo "$? $(cat "$folder"/*.xml | grep -c '<testcase') $(cat "$folder"/*.xml | grep -c '<failure')"
                """,
                environment: [
                    "ROOT": root, "PROGRAM": BuiltProgram.path("redlockPackageTests.xctest"), "REDLOCK_TEST_HANG": "1",
                    "SWIFT_BACKTRACE": "enable=no",
                ]
            )
            #expect(result.output == "1 3 1\n", "\(result.errors)")
            #expect(result.errorLines.contains { $0.contains("blocks()") && $0.contains("exceeded the time limit") })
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
