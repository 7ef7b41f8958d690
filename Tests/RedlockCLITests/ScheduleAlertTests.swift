// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import Foundation
    import LocalRedis
    import TaskScheduling
    import TestSupport
    import Testing

    @testable import CrontabDaemon

    @Suite(.timeLimit(.minutes(3)))
    struct ScheduleAlertTests {
        private let hook = #"--on-failure=echo "$REDLOCK_TASK $REDLOCK_OUTCOME" >>"$HOME/hook""#

        @Test func aWorkerReportsAMinuteAsideOnceAndSendsHeartbeatsOnlyWhileReady() {
            let start = ContinuousClock.now
            let aside = ScheduleEvent.standingAside(.locks, reason: "down")
            let events: [Int: ScheduleEvent] = [1: .ready, 10: aside, 20: .ready, 70: aside, 300: .ready]
            var watch = ReadinessWatch()
            var reports: [Int: [ReadinessWatch.Report]] = [:]
            for second in 0..<330 {
                if let event = events[second] { watch.record(event, at: start + .seconds(second)) }
                let due = watch.reports(at: start + .seconds(second))
                if !due.isEmpty { reports[second] = due }
            }
            let expected: [Int: [ReadinessWatch.Report]] = [
                1: [.heartbeat], 61: [.heartbeat], 130: [.standingAside(reason: "down")],
                300: [.recovered(after: .seconds(230)), .heartbeat],
            ]
            #expect(reports == expected)
        }

        @Test func aBrokenJobSendsOneAlertAndOneRecovery() async throws {
            try await withScheduleSite { site in
                let crontab = "#: name=sync alert-after=2\n@manual test -e repaired\n"
                let worker = try await site.worker(crontab, hook, #"--heartbeat=echo alive >"$HOME/beat""#)
                for _ in 1...4 { #expect(try await site.schedule("trigger", "sync", "--wait").exitCode == 1) }
                try Data().write(to: site.folder.appending(path: "repaired"))
                for _ in 1...2 { #expect(try await site.schedule("trigger", "sync", "--wait").exitCode == 0) }
                try await eventually { site.text("beat") == "alive\n" }
                worker.send(SIGTERM)
                _ = try await worker.result()
                #expect(site.text("hook") == "sync failed\nsync recovered\n")
            }
        }

        @Test func aTaskWaitsForTheLockOfRunAndReportsItsTimeLimit() async throws {
            try await withScheduleSite { site in
                let worker = try await site.worker("#: name=dump lock=db time-limit=2s\n@manual touch ran\n", hook)
                let holder = try Executable.Running(
                    ["run", "db", "-c", "echo held; sleep 300"],
                    redis: site.redis.urls
                )
                try await holder.waitFor("held")
                #expect(try await site.schedule("trigger", "dump", "--wait").exitCode == 1)
                try await eventually { site.text("hook") == "dump failed\n" }
                #expect(!FileManager.default.fileExists(atPath: site.folder.path + "/ran"))
                withExtendedLifetime((worker, holder)) {}
            }
        }
    }
#endif
