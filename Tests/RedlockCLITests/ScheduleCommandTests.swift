// SPDX-License-Identifier: Apache-2.0

import Foundation
import LocalRedis
import TestSupport
import Testing

/// `redlock schedule` as users run it: workers with a crontab, and what operators ask them for.
///
/// No task of these files is due while they run: they are triggered.
@Suite(.timeLimit(.minutes(3)))
struct ScheduleCommandTests {
    @Test
    func aTriggeredTaskRunsAsUnderCronAndIsInTheAccount() async throws {
        try await withScheduleSite { site in
            let crontab =
                "GREETING = \"hello  there\"\n"
                + scheduledTask("greet", "pwd; echo \"$GREETING\"; cat; env | grep ^REDLOCK_ > found; exit 3%one%two")
                + scheduledTask("other", "true")
            let worker = try await site.worker(crontab, "--no-log-prefix")
            let answer = try await site.schedule("trigger", "greet", "--key", "v1", "--wait")
            #expect(answer.exitCode == 1, "\(answer)")
            #expect(answer.output.hasSuffix("\nhello  there\none\ntwo\ngreet failed (trigger/v1): exit code 3\n"))
            #expect(worker.output == "\(site.folder.path)\nhello  there\none\ntwo\n")
            let found = site.text("found").split(separator: "\n").map(String.init)
            for variable in ["TASK=greet", "OCCURRENCE=trigger/v1", "ATTEMPT=1", "IS_RECOVERY=0", "PREVIOUS_SUCCESS="] {
                #expect(found.contains("REDLOCK_\(variable)"), "\(found)")
            }
            #expect(found.contains("REDLOCK_NAME=schedule/default/greet"))
            #expect(found.contains { $0.hasPrefix("REDLOCK_FENCING_TOKEN=") })
            #expect(found.contains { $0.hasPrefix("REDLOCK_SCHEDULED_FOR=20") && $0.hasSuffix("Z") })

            // Under the same key it does not run again.
            let repeated = try await site.schedule("trigger", "greet", "--key", "v1", "--json")
            #expect(try repeated.object()["answer"] as? String == "repeated")
            let runs = try await site.schedule("runs", "greet", "--json")
            let entries = try #require(try runs.object()["entries"] as? [[String: Any]])
            #expect(entries.count == 1 && entries[0]["detail"] as? String == "exit code 3")
            let list = try await site.schedule("list")
            #expect(list.output.contains("failed (trigger/v1): exit code 3"), "\(list)")
            #expect(list.output.split(separator: "\n").allSatisfy { $0.count <= 80 })

            worker.send(SIGTERM)
            let end = try await worker.result()
            #expect(end.exitCode == 0)
            #expect(end.errors.contains("the run trigger/v1 of greet failed: exit code 3"))
        }
    }

    @Test
    func commandsRunAtTheSameTimeAndLinesHaveTheirNames() async throws {
        try await withScheduleSite { site in
            // Each waits for the file that the other makes.
            func waiting(for other: String, making own: String) -> String {
                "touch \(own); until [ -e \(other) ]; do sleep 0.05; done; echo met; echo odd >&2"
            }
            let crontab =
                scheduledTask("one", waiting(for: "b", making: "a"))
                + scheduledTask("three", waiting(for: "a", making: "b"))
            let worker = try await site.worker(crontab)
            async let first = site.schedule("trigger", "one", "--wait")
            let second = try await site.schedule("trigger", "three", "--wait")
            #expect(try await first.exitCode == 0 && second.exitCode == 0)
            try await eventually("both lines") {
                worker.output.contains("three | met") && worker.output.contains("one   | met")
            }
            try await eventually("both errors") {
                worker.errors.contains("three | odd") && worker.errors.contains("one   | odd")
            }
        }
    }

    @Test
    func aSignalLetsCommandsEndInTheirGraceAndThenStopsThem() async throws {
        try await withScheduleSite { site in
            let crontab =
                scheduledTask("short", "touch short; until [ -e go ]; do sleep 0.05; done; sleep 1; echo short ended")
                + scheduledTask("long", "trap 'echo told; exit 1' TERM; touch long; while :; do sleep 0.05; done")
            let worker = try await site.worker(crontab, "--grace", "3s", "--no-log-prefix")
            for name in ["short", "long"] { #expect(try await site.schedule("trigger", name).exitCode == 0) }
            try await eventually("both commands run") {
                ["short", "long"].allSatisfy {
                    FileManager.default.fileExists(atPath: site.folder.appending(path: $0).path)
                }
            }
            worker.send(SIGTERM)
            try Data().write(to: site.folder.appending(path: "go"))
            let end = try await worker.result()
            #expect(end.exitCode == 0, "\(end)")
            #expect(end.output == "short ended\ntold\n")
            #expect(end.errors.contains("2 commands have 3s to finish"))
            let runs = try await site.schedule("runs", "long")
            #expect(runs.output.contains("cancelled"), "\(runs)")
            #expect(try await site.schedule("runs", "short").output.contains("succeeded"))
        }
    }

    @Test
    func theCommandsOfAKilledWorkerDieAndAnotherWorkerTakesOver() async throws {
        try await withScheduleSite { site in
            let crontab = scheduledTask(
                "work",
                "echo $REDLOCK_ATTEMPT $REDLOCK_IS_RECOVERY $$ >> log; [ $REDLOCK_ATTEMPT = 2 ] || sleep 300",
                "at-least-once=3"
            )
            let first = try await site.worker(crontab, "--ttl", "2s")
            #expect(try await site.schedule("trigger", "work").exitCode == 0)
            try await eventually("the first attempt") { site.text("log").hasSuffix("\n") }
            let process = try #require(
                site.text("log").split(whereSeparator: \.isWhitespace).last.flatMap { pid_t($0) }
            )
            let second = try await site.worker(crontab, "--ttl", "2s", name: "crontab-2")
            first.send(SIGKILL)
            _ = try await first.result()
            try await eventually("the end of the command") { !isRunning(process) }
            try await eventually("the second attempt") { site.text("log").contains("\n2 1 ") }
            try await eventually("its success") {
                try await site.schedule("runs", "work").output.contains("succeeded, attempt 2")
            }
            #expect(try await site.schedule("runs", "work").output.contains("lost"))
            #expect(second.output.isEmpty)
        }
    }

    @Test
    func theCommandOfAStoppedWorkerDiesBeforeItsLockEnds() async throws {
        try await withScheduleSite { site in
            let (worker, process) = try await site.workerWithCommand()
            worker.send(SIGSTOP)
            try await eventually("the end of the command") { !isRunning(process) }
            worker.send(SIGCONT)
        }
    }

    @Test
    func oneMistakeInTheFileKeepsAllTasksFromRunning() async throws {
        try await withScheduleSite { site in
            let crontab =
                scheduledTask("good", "touch ran") + "#: name=bad\n0 25 * * * touch ran\n0 1 * * * ./report.sh\n"
            let file = site.folder.appending(path: "crontab").path
            try crontab.write(toFile: file, atomically: true, encoding: .utf8)
            let result = try await site.schedule("run", file)
            #expect(result.exitCode == 64)
            #expect(result.errors.contains("\(file):4:3: 25 is not a valid hour"), "\(result.errors)")
            #expect(result.errorLines.last == "redlock: \(file) has an error, so none of its tasks runs")
            #expect(site.text("ledger.db").isEmpty && !result.errors.contains("ready"))
            let event = try await site.schedule("run", file, "--json").event("error")
            #expect((event?["message"] as? String)?.contains("line 4, column 3: 25 is not a valid hour") == true)
        }
    }

    @Test(arguments: [
        (["run", "/nonexistent"], 64, "/nonexistent cannot be read"),
        (["run", "/dev/zero"], 64, "16 MiB"),
        (["list", "--ledger", "schedule.db"], 64, "sqlite:PATH"),
        (["list", "--ledger", "sqlite:/nonexistent/a.db"], 1, "there is no ledger /nonexistent/a.db"),
        (["list", "--ledger", "postgresql://u:Wc903z@h/d"], 64, "REDLOCK_LEDGER"),
        (["list", "--ledger", "redis://127.0.0.1:1"], 69, "127.0.0.1:1 cannot be used"),
        (["list"], 64, "no ledger"),
        (["runs", "x", "--last", "0"], 64, "--last"),
        (["backfill", "x", "--from", "soon"], 64, "is not a time"),
    ])
    func wrongUsageIsToldInOneSentence(_ arguments: [String], _ exitCode: Int32, _ message: String) async throws {
        let result = try await Executable.run(["schedule"] + arguments)
        #expect(result.exitCode == exitCode, "\(result)")
        #expect(result.errors.contains(message) && !result.errors.contains("Wc903z"), "\(result.errors)")
    }

    @Test
    func lookingMakesNoLedger() async throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "redlock-\(UUID().uuidString).db").path
        for command in [["list"], ["runs", "x"], ["pause", "x"]] {
            let result = try await Executable.run(
                ["schedule"] + command,
                environment: ["REDLOCK_LEDGER": "sqlite:\(path)"]
            )
            #expect(result.exitCode == 1 && result.errors.contains("there is no ledger"), "\(result)")
        }
        #expect(!FileManager.default.fileExists(atPath: path))
    }
}
