// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import LocalRedis
import TestSupport
import Testing

/// What operators ask of `redlock schedule`, and what they are told.
@Suite(.timeLimit(.minutes(3)))
struct ScheduleOperatorTests {
    @Test
    func operatorsPauseResumeAndForgetTasks() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(scheduledTask("work", "true") + scheduledTask("old", "true"))
            #expect(try await site.schedule("pause", "work", "--note", "the disk is full").exitCode == 0)
            let list = try await site.schedule("list").output
            #expect(list.contains("paused since ") && list.contains("\"the disk is full\""), "\(list)")
            // What an operator asks for runs all the same.
            #expect(try await site.schedule("trigger", "work", "--wait").exitCode == 0)
            #expect(try await site.schedule("resume", "work").output.hasPrefix("work is resumed; next is "))
            #expect(try await site.schedule("resume", "work").output.hasPrefix("work was not paused; next is "))
            #expect(try await !site.schedule("list").output.contains("paused"))

            worker.send(SIGINT)
            #expect(try await worker.result().exitCode == 0)
            #expect(try await site.schedule("forget", "old", "--yes").exitCode == 0)
            let gone = try await site.schedule("runs", "old")
            #expect(gone.exitCode == 1 && gone.errors.contains("has no task \"old\": it has work"), "\(gone)")
        }
    }

    @Test
    func triggersAndBackfillsFollowAnEdit() async throws {
        try await withScheduleSite { site in
            let line = "17 3 29 2 * echo $REDLOCK_OCCURRENCE >>runs\n"
            let old = try await site.worker(line)
            let name = try #require(try await site.schedule("list").output.firstMatch(of: /echo~\w+/)).0.description
            let range = ["--from", "2024-01-01", "--to", "2025-01-01"]
            #expect(try await site.schedule("trigger", name, "--key", "done", "--wait").exitCode == 0)
            #expect(try await site.schedule(["backfill", name, "--key", "past"] + range).exitCode == 0)
            try await eventually("the backfill runs") { site.text("runs").contains("past") }
            old.send(SIGTERM)
            _ = try await old.result()

            async let queued = site.schedule("trigger", name, "--key", "queued", "--wait")
            try await eventually("the run is queued") { try await site.schedule("list").output.contains("1 run waits") }
            let new = try await site.worker("#: name=new\n" + line)
            let result = try await queued
            #expect(result.exitCode == 0, "\(result)")
            for task in [name, "new"] {
                #expect(try await site.schedule("trigger", task, "--key", "done").output.contains("not run again"))
                #expect(
                    try await site.schedule(["backfill", task, "--key", "past"] + range).output.contains("already")
                )
                #expect(try await site.schedule("trigger", task, "--key", "later", "--wait").exitCode == 0)
            }
            #expect(site.text("runs") == "trigger/done\nbackfill/past/1\ntrigger/queued\ntrigger/later\n")
            new.send(SIGTERM)
            _ = try await new.result()

            // Another line takes the old name, and only its later keys are its own.
            let both = try await site.worker("#: name=new\n" + line + line)
            #expect(try await site.schedule("trigger", "new", "--key", "done").output.contains("not run again"))
            #expect(try await site.schedule(["backfill", "new", "--key", "past"] + range).output.contains("already"))
            for task in [name, "new"] {
                #expect(try await site.schedule("trigger", task, "--key", "each", "--wait").exitCode == 0)
            }
            #expect(site.text("runs").hasSuffix("trigger/later\ntrigger/each\ntrigger/each\n"))
            both.send(SIGTERM)
            _ = try await both.result()
        }
    }

    @Test
    func aWorkerWarnsOfAnInheritedPause() async throws {
        try await withScheduleSite { site in
            let line = "17 3 29 2 * echo report\n"
            let old = try await site.worker("#: name=report\n" + line)
            #expect(try await site.schedule("pause", "report", "--note", "disk").exitCode == 0)
            old.send(SIGTERM)
            #expect(try await !old.result().errors.contains("keeps the pause"))
            let new = try await site.worker(line)
            try await new.waitFor(#"keeps the pause of an earlier version of its line ("disk")"#)
            new.send(SIGTERM)
            _ = try await new.result()
        }
    }

    @Test
    func logsShowTheLatestRunAfterARollback() async throws {
        try await withScheduleSite { site in
            var name: String?
            for (words, isTriggered) in [("good", true), ("good bad", true), ("good", false)] {
                let worker = try await site.worker("17 3 29 2 * echo \(words)\n")
                let listed = try await site.schedule("list").output.firstMatch(of: /echo~\w+/)?.0.description
                let task = try #require(name ?? listed)
                name = task
                if isTriggered { #expect(try await site.schedule("trigger", task, "--wait").exitCode == 0) }
                worker.send(SIGTERM)
                _ = try await worker.result()
                #expect(try await site.schedule("trigger", task).errors.contains("no running worker defines"))
                #expect(try await site.schedule("cancel", task).exitCode == 0)
            }
            #expect(try await site.schedule("logs", name ?? "").output.contains("good bad"))
        }
    }

    /// The account itself gets them with the end of the pause.
    @Test
    func skippedTimesAreReportedDuringAPause() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker("#: name=often\n@every 1s true\n#: name=other\n* * * * * true\n")
            #expect(try await site.schedule("pause", "often").exitCode == 0)
            #expect(try await site.schedule("list", "-v").output.contains("* * * * * ("))
            try await eventually("a run is due", within: .seconds(90)) {
                try await site.schedule("runs", "often").output.contains("it was paused")
            }
            worker.send(SIGTERM)
            _ = try await worker.result()
        }
    }

    @Test
    func aTaskThatCannotBeReadHidesNoOther() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(scheduledTask("work", "true") + scheduledTask("newer", "true"))
            worker.send(SIGTERM)
            #expect(try await worker.result().exitCode == 0)
            let database = try await SQLiteDatabase(path: site.folder.appending(path: "ledger.db").path)
            try await database.write { transaction in
                let count = try transaction.run(
                    """
                    UPDATE schedule_tasks SET record = replace(record, '"version":3', '"version":9') WHERE task = 'newer'
                    """
                )
                try #require(count == 1)
            }
            let list = try await site.schedule("list")
            #expect(list.exitCode == 0 && list.output.contains("work"), "\(list)")
            #expect(list.errors.contains("cannot read what the ledger has of the task \"newer\""), "\(list)")
            let runs = try await site.schedule("runs", "newer")
            #expect(runs.exitCode != 0 && runs.errors.contains("cannot read"), "\(runs)")
            #expect(try await site.schedule("forget", "newer", "--yes").exitCode == 0)
            #expect(try await site.schedule("list").errors.isEmpty)
        }
    }

    @Test("A backfill reruns past times once for each key, until it is stopped")
    func backfill() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker("#: name=hourly tz=UTC\n0 * * * * echo $REDLOCK_SCHEDULED_FOR\n")
            let range = ["--from", "2024-01-01T00:00Z", "--to", "2024-01-01T05:00Z", "--key", "x"]
            func backfill(_ options: [String]) async throws -> Executable.Result {
                try await site.schedule(["backfill", "hourly"] + options)
            }
            let answer = try await backfill(range + ["--pace", "1h"])
            #expect(answer.output.hasPrefix("hourly runs again for 6 past occurrences, 2024-01-01 "), "\(answer)")
            #expect(try await backfill(range + ["--json"]).object()["count"] is NSNull)
            try await eventually("the first time") { worker.output.contains("hourly | 2024-01-01T00:00:00Z") }
            try await eventually("the others in the list") {
                try await site.schedule("list").output.contains("backfill: 5 times still to run again")
            }
            #expect(try await backfill(["--stop", "--json"]).object()["count"] as? Int == 5)
            #expect(try await backfill(["--stop"]).output == "hourly had no times left to run again\n")

            #expect(try await backfill(["--from", "2024-01-01T04:00Z", "--to", "2024-01-01T05:00Z"]).exitCode == 0)
            try await eventually("two more times") { worker.output.contains("2024-01-01T05:00:00Z") }
            #expect(!worker.output.contains("2024-01-01T01:00:00Z"))
        }
    }

    @Test("The end of a triggered run is found, however much has run since")
    func longTrigger() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(
                scheduledTask(
                    "work",
                    "touch began; until [ -e go ]; do sleep 0.05; done; exit 4",
                    "while-running=allow,4"
                )
            )
            async let answer = site.schedule("trigger", "work", "--wait")
            try await eventually("its beginning") {
                FileManager.default.fileExists(atPath: site.folder.appending(path: "began").path)
            }
            let database = try await SQLiteDatabase(path: site.folder.appending(path: "ledger.db").path)
            try await database.write { transaction in
                for number in 1...150 {
                    let time = 4_000_000_000_000 + Int64(number)
                    try transaction.run(
                        """
                        INSERT INTO schedule_runs (scheduler, task, occurrence, attempt, origin, scheduled_ms, state, due_ms, ended_ms)
                        VALUES ('default', 'work', \("later \(number)"), 1, 'schedule', \(time), 'succeeded', \(time), \(time))
                        """
                    )
                }
            }
            try "".write(to: site.folder.appending(path: "go"), atomically: true, encoding: .utf8)
            let end = try await answer
            #expect(end.exitCode == 1 && end.output.contains("exit code 4"), "\(end)")
            worker.send(SIGTERM)
            #expect(try await worker.result().exitCode == 0)
        }
    }

    @Test("A task is deleted whose record cannot be read")
    func deletesAnUnreadableTask() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(scheduledTask("work", "true"))
            worker.send(SIGTERM)
            _ = try await worker.result()
            let database = try await SQLiteDatabase(path: site.folder.appending(path: "ledger.db").path)
            try await database.write { try $0.run("UPDATE schedule_tasks SET record = 'of a later version'") }
            #expect(try await site.schedule("forget", "work", "--yes").exitCode == 0)
            let again = try await site.schedule("forget", "work", "--yes")
            #expect(again.exitCode == 1 && again.errors.contains("it has none"), "\(again)")
        }
    }

    @Test("The list has the workers, and says if there is none")
    func workers() async throws {
        try await withScheduleSite { site in
            let worker = try await site.worker(scheduledTask("work", "true"), "--worker", "web-1")
            let list = try await site.schedule("list")
            #expect(list.output.hasSuffix("\n1 worker: web-1\n"), "\(list)")
            worker.send(SIGKILL)
            _ = try await worker.result()
            try await eventually("its absence") {
                try await site.schedule("list").output.contains("no worker is running, so no task starts; web-1 was")
            }
            let trigger = try await site.schedule("trigger", "work")
            #expect(trigger.exitCode == 0 && trigger.errors.contains("it runs when one starts"), "\(trigger)")
            let second = try await site.schedule("trigger", "work")
            #expect(second.exitCode == 1 && second.errors.contains("work waits for a worker already"), "\(second)")
            let json = try await site.schedule("list", "--json").object()
            let workers = try #require(json["workers"] as? [[String: Any]])
            #expect(workers.count == 1 && workers[0]["isThere"] as? Bool == false)
        }
    }

    @Test("A run whose lock is lost is stopped, and the history says why")
    func lostLock() async throws {
        try await withScheduleSite { site in
            let (worker, process) = try await site.workerWithCommand()
            await site.redis[0].kill()
            await site.redis[1].kill()
            try await eventually("the end of the command") { !isRunning(process) }
            try await eventually("the reason") {
                try await site.schedule("runs", "work").output.contains("its lock was lost")
            }
            #expect(worker.errors.contains("of work was cancelled: its lock was lost"), "\(worker.errors)")
            #expect(try await site.schedule("list", "--json").output.contains(#""failuresInARow":1"#))

            // A worker that cannot have a lock does not begin.
            let file = site.folder.appending(path: "crontab").path
            let other = try await site.schedule("run", file)
            #expect(other.exitCode == 69 && other.errors.contains("no quorum"), "\(other)")
        }
    }

    @Test
    func aWorkerThatStartsInAQuarantineWaitsForItsEnd() async throws {
        try await withScheduleSite { site in
            for server in site.redis.servers { _ = try await server.send("FLUSHALL") }
            let flush = ContinuousClock.now
            let worker = try await site.worker(scheduledTask("work", "touch ran"), "--max-ttl", "2s", "--ttl", "2s")
            #expect(try await site.schedule("trigger", "work").exitCode == 0)
            try await eventually("the run") { FileManager.default.fileExists(atPath: site.folder.path + "/ran") }
            // The quarantine lasts for the maximum TTL and one second.
            #expect(.now - flush > .seconds(3))
            worker.send(SIGTERM)
            #expect(try await worker.result().exitCode == 0)
        }
    }

    @Test("A crontab is checked without servers and a ledger")
    func check() async throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "redlock-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: file) }
        func check(_ crontab: String, _ options: String...) async throws -> Executable.Result {
            try crontab.write(toFile: file, atomically: true, encoding: .utf8)
            return try await Executable.run(["schedule", "check", file] + options)
        }
        let crontab = "RANDOM_DELAY=5\n#: name=report tz=UTC\n30 2 13 * 5 report\n"
        let good = try await check(crontab)
        #expect(good.exitCode == 0 && good.errors.contains("RANDOM_DELAY has no effect"), "\(good)")
        #expect(good.output.contains("at 02:30, on the 13th of each month or on Fridays"))
        let tasks = try #require(try await check(crontab, "--json").object()["tasks"] as? [[String: Any]])
        #expect(tasks.count == 1 && tasks[0]["name"] as? String == "report" && tasks[0]["nextMilliseconds"] is Int)

        for wish in ["TZ=Europe/Berlin\n#: name=a\n0 3 * * * a\n", "#: name=a\n0 3 * * * TZ=Europe/Berlin a\n"] {
            let warned = try await check(wish)
            #expect(warned.exitCode == 0 && warned.errors.contains("write CRON_TZ=Europe/Berlin"), "\(warned)")
        }

        let bad = try await check(crontab + "#: name=bad\n0 25 * * * x\n")
        #expect(
            bad.exitCode == 64 && bad.errors.contains(":5:3: 25 is not a valid hour") && bad.output.isEmpty,
            "\(bad)"
        )
    }
}
