// SPDX-License-Identifier: Apache-2.0

#if SQLite && Hummingbird
    import Foundation
    import LocalRedis
    import TestSupport
    import Testing

    @Suite(.timeLimit(.minutes(3)))
    struct ScheduleWorkerTests {
        @Test(arguments: [false, true]) func failuresReachMailTheHookAndTheLedger(inRedis: Bool) async throws {
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { store in
                try await withScheduleSite { (site) async throws in
                    let ledger = "--ledger=" + (inRedis ? store[0].url : "sqlite:\(site.folder.path)/other.db")
                    _ = FileManager.default.createFile(
                        atPath: site.folder.path + "/sendmail",
                        contents: Data("#!/bin/sh\ncat >>\"$HOME/mail\"\n".utf8),
                        attributes: [.posixPermissions: 0o755]
                    )
                    let crontab =
                        "MAILTO=ops\n" + scheduledTask("quiet", "-n echo fine")
                        + scheduledTask("loud", "seq 9000; exit 3") + scheduledTask("slow", "echo begun; sleep 300")
                    let hook = #"--on-failure=echo "$REDLOCK_TASK $REDLOCK_OUTCOME $(tail -n 1)" >>"$HOME/hook""#
                    let first = try await site.worker(crontab, ledger, hook, "--ttl=5s")
                    for task in ["quiet", "loud"] { _ = try await site.schedule("trigger", task, "--wait", ledger) }
                    _ = try await site.schedule("trigger", "slow", ledger)
                    try await eventually { try await site.schedule("logs", "slow", ledger).output.hasSuffix("begun\n") }
                    first.send(SIGKILL)
                    let second = try await site.worker(crontab, ledger, hook, "--ttl=5s")
                    try await eventually(within: .seconds(60)) {
                        site.text("hook") == "loud failed 9000\nslow lost begun\n"
                            && site.text("mail").contains("slow lost")
                    }
                    #expect(
                        site.text("mail").contains("To: ops") && site.text("mail").contains("exit code 3\n\n1\n")
                            && !site.text("mail").contains("fine")
                    )
                    let log = try await site.schedule("logs", "loud", ledger).output
                    #expect(log.hasSuffix("9000\n") && log.contains("(truncated)") && log.utf8.count < 17_000)
                    let runs =
                        try await site.schedule("failures", "--json", ledger).object()["runs"] as? [[String: Any]]
                    #expect(runs?.map { $0["task"] as? String } == ["loud", "slow"])
                    withExtendedLifetime(second) {}
                }
            }
        }

        @Test(arguments: ["--watch", "--log-prefix"]) func reloadKeepsCommandsAndTheLastGoodFile(_ option: String)
            async throws
        {
            try await withScheduleSite { (site) async throws in
                let worker = try await site.worker(
                    scheduledTask("old", "echo $$ >pid; exec sleep 300"),
                    option,
                    "--listen=0",
                    "--no-store-output"
                )
                let address = try #require(worker.errors.firstMatch(of: /http:\S+/)).0
                func get(_ path: String) async throws -> String {
                    try await Executable.shell(
                        "python3 -c 'import urllib.request as r; print(r.build_opener(r.ProxyHandler({})).open(\"\(address)\(path)\").read().decode())'"
                    ).output
                }
                func reload(_ text: String, expecting message: String) async throws {
                    try text.write(to: site.folder.appending(path: "crontab"), atomically: true, encoding: .utf8)
                    if option != "--watch" { worker.send(SIGUSR2) }
                    try await worker.waitFor(message)
                }
                for series in [
                    #"runs{scheduler="default",task="old",outcome="failed"}"#, #"task="old",reason="missed"}"#,
                ] {
                    #expect(try await get("metrics").contains(series + " 0\n"))
                }
                try await reload("61 * * * * x\n", expecting: "the reload failed")
                #expect(try await get("metrics").contains(#"redlock_schedule_reload_ok{scheduler="default"} 0"#))
                _ = try await site.schedule("trigger", "old")
                try await eventually { site.text("pid").hasSuffix("\n") }
                try await reload(scheduledTask("new", "echo secret"), expecting: "reloaded 1 task")
                try await eventually { try await site.schedule("trigger", "new", "--wait").exitCode == 0 }
                #expect(try await site.schedule("logs", "new").output == "no output is stored for new\n")
                #expect(try await get("health").contains(#""healthy":true"#))
                let process = try #require(pid_t(site.text("pid").dropLast()))
                #expect(isRunning(process))
                _ = try await site.schedule("cancel", "old")
                try await worker.waitFor("an operator cancelled it")
                #expect(!isRunning(process))
                // No task is due, so only the monitor can notice.
                for server in site.redis.servers { await server.kill() }
                try await eventually { try await get("metrics").contains(#"ready{scheduler="default"} 0"#) }
            }
        }

        @Test func aHungJobReachesMailTheHookAndTheLedger() async throws {
            try await withScheduleSite { (site) async throws in
                _ = FileManager.default.createFile(
                    atPath: site.folder.path + "/sendmail",
                    contents: Data("#!/bin/sh\ncat >>\"$HOME/mail\"\n".utf8),
                    attributes: [.posixPermissions: 0o755]
                )
                let steps = scheduledTask("steps", "for i in $(seq 50); do echo out; echo err >/dev/stderr; done")
                let worker = try await site.worker(
                    "MAILTO=ops\nCRON_TZ=UTC\n@every 2s sleep 300\n" + steps,
                    #"--on-failure=echo $REDLOCK_OUTCOME >>"$HOME/hook""#
                )
                _ = try await site.schedule("trigger", "steps", "--wait")
                try await eventually(within: .seconds(90)) {
                    site.text("hook").contains("hung") && site.text("mail").contains("crontab:3: sleep ...)")
                        && site.text("mail").contains(String(repeating: "out\nerr\n", count: 50))
                }
                #expect(try await site.schedule("failures").output.contains(": hung: "))
                #expect(try await site.schedule("list").output.contains("crontab:3: sleep …"))
                worker.send(SIGKILL)
                #expect(try await site.schedule("after-restore").exitCode == 0)
                #expect(try await site.schedule("list").output.contains("the ledger was restored"))
            }
        }

        @Test(arguments: [true, false]) func aRunThatSucceedsWithoutItsLockCausesAWarning(isLost: Bool) async throws {
            try await withScheduleSite { site in
                let worker = try await site.worker(scheduledTask("t", "echo >up; until [ -e go ]; do sleep 0.05; done"))
                async let trigger = site.schedule("trigger", "t", "--wait")
                try await eventually { site.text("up") != "" }
                for server in site.redis.servers where isLost {
                    _ = try await server.send("DEL", "redlock:lock:schedule/default/t")
                }
                try "".write(to: site.folder.appending(path: "go"), atomically: true, encoding: .utf8)
                _ = try await trigger
                worker.send(SIGTERM)
                let errors = try await worker.result().errors
                #expect(errors.contains(#"warning: the lock "schedule/default/t" was lost"#) == isLost, "\(errors)")
            }
        }

        @Test(arguments: [true, false]) func aShutdownReportsUnrecordedResults(isLedgerDown: Bool) async throws {
            try await withLocalRedis(nodes: 1, options: LocalRedisOptions(persistence: .appendOnlyAlways)) { store in
                try await withScheduleSite { (site) async throws in
                    let ledger = "--ledger=\(store[0].url)"
                    let job = "echo $$ >pid; until [ -e go ]; do sleep 0.1; done"
                    let worker = try await site.worker(scheduledTask("work", job), ledger, "--ttl=5s")
                    #expect(try await site.schedule("trigger", "work", "--key", "k", ledger).exitCode == 0)
                    try await eventually { site.text("pid").hasSuffix("\n") }
                    if isLedgerDown { await store[0].kill() }
                    try Data().write(to: site.folder.appending(path: "go"))
                    let process = try #require(pid_t(site.text("pid").dropLast()))
                    try await eventually { kill(process, 0) != 0 }
                    worker.send(SIGTERM)
                    let result = try await worker.result()
                    #expect(result.exitCode == (isLedgerDown ? 69 : 0), "\(result)")
                    #expect(result.errors.contains("work trigger/k (succeeded)") == isLedgerDown, "\(result)")
                }
            }
        }

        @Test func rebootTaskRunsOnceForEachBoot() async throws {
            try await withScheduleSite { site in
                // The second task is triggered after the first, and is new at each start.
                for start in 1...2 {
                    let worker = try await site.worker(
                        "CRON_TZ=UTC\n#: name=boot\n@reboot echo up >>boots\n#: name=start-\(start)\n@reboot echo \(start) >start\n"
                    )
                    try await eventually { site.text("start") == "\(start)\n" && site.text("boots") != "" }
                    worker.send(SIGTERM)
                    _ = try await worker.result()
                }
                #expect(site.text("boots") == "up\n")
            }
        }

        @Test func systemCrontabsRunAsTheirUserOrNotAtAll() async throws {
            try await withScheduleSite { (site) async throws in
                let folder = site.folder.path + "/cron.d"
                try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
                for name in ["job", "job.dpkg-old"] {
                    try scheduledTask("who", "no-such-user id").write(
                        toFile: "\(folder)/\(name)",
                        atomically: true,
                        encoding: .utf8
                    )
                }
                let check = try await site.schedule("check", "--system", folder)
                #expect(
                    check.exitCode == 0 && check.errors.contains("has no user")
                        && check.errors.contains("job.dpkg-old is skipped")
                )
                #expect(try await site.schedule("run", "--system", folder).exitCode == 64)
                guard geteuid() == 0 else { return }
                let worker = try await site.worker(
                    scheduledTask("who", #"daemon echo "$(id -un) $(id -Gn) $LOGNAME [$REDLOCK_LEDGER]" >/dev/stderr"#),
                    "--system"
                )
                _ = try await site.schedule("trigger", "who", "--wait")
                try await worker.waitFor("daemon daemon daemon []")
            }
        }
    }
#endif
