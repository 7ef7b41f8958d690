// SPDX-License-Identifier: Apache-2.0

#if SQLite && os(Linux)
    import Foundation
    import TestSupport
    import Testing

    /// What outlives a run under cron does so under a worker.
    @Suite(.timeLimit(.minutes(3)))
    struct ScheduleDaemonTests {
        @Test func aProcessUnderNohupOutlivesItsRunAndItsWorker() async throws {
            try await withScheduleSite { site in
                let line =
                    "\(closeDescriptors) nohup sleep 300 >/dev/null 2>&1 & echo $! >pid; (sleep 1; echo done >plain) &"
                let worker = try await site.worker(
                    "SHELL=/bin/bash\n" + scheduledTask("watchdog", line.replacing("%", with: "\\%"))
                )
                #expect(try await site.schedule("trigger", "watchdog", "--wait").exitCode == 0)
                let daemon = try #require(processIDs(in: site.text("pid")).first)
                defer { kill(daemon, SIGKILL) }
                #expect(site.text("plain") == "done\n")
                worker.send(SIGTERM)
                #expect(try await worker.result().exitCode == 0 && isRunning(daemon))
            }
        }

        @Test(arguments: [SIGTERM, SIGKILL])
        func aRebootJobThatStoppedWithItsWorkerStartsAgain(signal: Int32) async throws {
            try await withScheduleSite { site in
                for count in 1...2 {
                    let crontab = "CRON_TZ=UTC\n#: name=daemon\n@reboot echo up >>boots; exec sleep 30\(count)\n"
                    let worker = try await site.worker(crontab, "--grace=0s", "--ttl=3s", "--worker=one")
                    try await eventually(within: .seconds(60)) { site.text("boots").count == 3 * count }
                    worker.send(signal)
                    _ = try await worker.result()
                }
            }
        }

        @Test func aMaintenanceWindowDoesNotWaitForAWorkerThatIsGone() async throws {
            try await withScheduleSite { site in
                let worker = try await site.worker(scheduledTask("slow", "echo >begun; sleep 300"))
                _ = try await site.schedule("trigger", "slow")
                try await eventually { site.text("begun") != "" }
                worker.send(SIGKILL)
                let result = try await site.schedule("pause", "--all", "--wait")
                #expect(result.exitCode == 69 && result.errors.contains("no worker is left"), "\(result)")
            }
        }

        @Test func aMaintenanceWindowWaitsForARunningJob() async throws {
            try await withScheduleSite { site in
                let worker = try await site.worker(scheduledTask("slow", "echo >begun; sleep 3; echo done >ended"))
                _ = try await site.schedule("trigger", "slow")
                try await eventually { site.text("begun") != "" }
                #expect(try await site.schedule("pause", "--all", "--wait").exitCode == 0)
                #expect(site.text("ended") == "done\n")
                withExtendedLifetime(worker) {}
            }
        }
    }
#endif
