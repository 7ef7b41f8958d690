// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import FencedStorage
    import Foundation
    import GRDB
    import LocalRedis
    import TaskScheduling
    import TestSupport
    import Testing
    import TrialSupport

    @testable import ScheduleWorker

    /// Every occurrence is accounted for, and starts as often as it may, whatever befalls workers and servers.
    @Suite(.serialized)
    struct ScheduleTrialTests {
        @Test(
            "Workers are killed and stopped, nodes lost, the database crashes, code is deployed and rolled back: no time is lost or run twice"
        )
        func everyOccurrenceIsAccountedFor() async throws {
            let scale = ScheduleTrialScale.wanted
            // Each worker has up to five connections.
            let settings = ["max_connections=\(scale.workers * 6 + 20)"]
            try await withTrialSite(nodeCount: 3, maximumTTL: scale.lockTTL, databaseSettings: settings) { site in
                let database = try await PostgreSQLDatabase(site.postgreSQL.url)
                defer { database.shutdown() }
                try await database.write { try $0.run("CREATE TABLE booked (task text, occurrence text)") }
                let ledger = try await ScheduleLedger.sql(database)
                let trial = try ScheduleTrial(scale, on: site, ledger: ledger)
                do { try await trial.run() } catch { Issue.record(error) }
                trial.end()

                let judge = ScheduleJudge(trial)
                try await judge.readAccount(of: ledger, in: database)
                try Self.report(judge, scale)
            }
        }

        private static func report(_ judge: ScheduleJudge, _ scale: ScheduleTrialScale) throws {
            var report = TrialReport("trial of schedules")
            var stories: [String] = []
            func none(_ name: String, _ findings: [ScheduleJudge.Finding]) throws {
                report.expect(name, "0", "\(findings.count)", findings.isEmpty)
                for finding in findings.prefix(3) { stories.append("\(name): \(try judge.story(of: finding))") }
            }
            let log = judge.log
            func count(ofFault pattern: String) throws -> Int {
                try log.count("SELECT * FROM fault WHERE what LIKE ?", [pattern])
            }

            let accounted = try judge.accountedCount()
            let wanted = scale.occurrenceCount
            report.expect("occurrences in the account", ">= \(wanted)", "\(accounted)", accounted >= wanted)
            report.tell("runs", "\(try log.count("SELECT * FROM started"))")
            report.tell(
                "runs that an operator cancelled",
                "\(try log.count("SELECT * FROM account WHERE detail LIKE 'an operator%'"))"
            )
            try none("occurrences that are not in the account once", judge.wronglyAccounted())
            try none("tasks whose account ends too early", judge.unfinishedAccounts())
            try none("at most once: double starts", judge.doubleStarts())
            report.tell("incidents", "\(try log.count("SELECT * FROM incident"))")
            // The short trial ends before every worker has had another heartbeat.
            if scale.isFull { try none("misses that were not reported once", judge.wronglyReported()) }
            try none("at least once: not one success", judge.unfinished())
            try none("at least once: attempts without a higher token", judge.lowTokens())
            try reportRepeats(judge, &report, kills: count(ofFault: "kill"), stops: count(ofFault: "stop%"))
            try none("repeats without a fault", judge.needlessRepeats())
            try none("starts before their time", judge.earlyStarts())
            try none("starts of a definition that was replaced", judge.supersededStarts())
            let reigns = try log.count("SELECT DISTINCT task, start_ms FROM reign")
            report.expect(
                "definitions that counted, of \(scale.edits) tasks",
                "\(3 * scale.edits)",
                "\(reigns)",
                reigns == 3 * scale.edits
            )
            try none("runs beside more others than may be", judge.forbiddenOverlaps())
            try none("runs that the ledger does not know so", judge.unknownStarts())
            try none("successes without a run", judge.successesWithoutRun())
            try none("effects that were not kept with their record", judge.wrongBookings())
            let ended = try count(ofFault: "had to be ended%")
            report.expect("workers that did not end when asked to", "0", "\(ended)", ended == 0)
            report.tell("time until the run of a killed worker is taken over", try judge.takeovers().summary)
            try reportLateness(judge.lateness(), scale, &report)
            report.print()
            for story in stories { print(story) }
        }

        private static func reportRepeats(
            _ judge: ScheduleJudge,
            _ report: inout TrialReport,
            kills: Int,
            stops: Int
        ) throws {
            let count = try judge.repeatCount()
            let (name, measured) = ("repeats", "\(count), after \(kills) kills and \(stops) stops")
            // Among few faults, some may meet several runs at once.
            guard judge.scale.isFull else { return report.tell(name, measured) }
            report.expect(name, "<= \(kills + stops)", measured, count <= kills + stops)
        }

        private static func reportLateness(
            _ lateness: [Duration],
            _ scale: ScheduleTrialScale,
            _ report: inout TrialReport
        ) {
            let name = "lateness while the database is there, p99"
            guard scale.isFull else { return report.tell(name, lateness.summary) }
            report.expect(name, "< 100 ms", lateness.summary, lateness.percentile(99) < .milliseconds(100))
        }
    }

    // MARK: - Controls

    extension ScheduleTrialTests {
        @Test(
            "Schedulers with a lock alone, rows by instant or for a time, and the clock of the host run twice or too early"
        )
        func makeshiftSchedulersFail() async throws {
            try await withTrialSite(nodeCount: 3, maximumTTL: .seconds(1)) { site in
                let database = try await PostgreSQLDatabase(site.postgreSQL.url)
                defer { database.shutdown() }
                try await database.write { transaction in
                    try transaction.run(
                        """
                        CREATE TABLE taken (scheduler text, time bigint, taken_ms bigint, PRIMARY KEY (scheduler, time))
                        """
                    )
                }
                let log = try TrialLog(tables: ScheduleJudge.tables)
                let hosts = try TrialHosts(4, log: log)
                let plan = WorkerPlan(
                    nodes: site.redis.urls,
                    database: site.postgreSQL.url,
                    lockTTL: .seconds(1),
                    reportInterval: .seconds(1),
                    isNamedByProcess: false,
                    tasks: []
                )
                let file = site.folder.appending(path: "plan.json")
                try JSONEncoder().encode(plan).write(to: file)
                let fleet = try TrialFleet(4, of: "ScheduleWorker", on: site, log: log, environment: hosts.environment)
                {
                    _,
                    _ in ["makeshift", file.path]
                }
                defer { fleet.end() }

                func doubles(_ scheduler: MakeshiftScheduler) throws -> Int {
                    try log.count(
                        "SELECT occurrence FROM started WHERE task = ? GROUP BY occurrence HAVING count(*) > 1",
                        [scheduler.rawValue]
                    )
                }
                func early(_ scheduler: MakeshiftScheduler) throws -> Int {
                    try log.count(
                        "SELECT * FROM \(ScheduleJudge.starts) WHERE task = ? AND us < scheduled_ms * 1000 - 1000",
                        [scheduler.rawValue]
                    )
                }
                try await eventually("each mistake shows") {
                    try [.nameLock, .instants, .purgedRows].allSatisfy { try doubles($0) > 0 } && early(.hostClock) > 0
                }
                fleet.end()
                var report = TrialReport("schedulers with one mistake")
                func expect(_ name: String, _ isFault: Bool, _ count: Int) {
                    report.expect(name, isFault ? "> 0" : "0", "\(count)", isFault == (count > 0))
                }
                expect("double starts with a row for each time", false, try doubles(.rows))
                expect("starts before their time with a row for each time", false, try early(.rows))
                expect("double starts with a lock by name alone", true, try doubles(.nameLock))
                expect(
                    "double starts with a row for each instant, and two editions of time zones",
                    true,
                    try doubles(.instants)
                )
                expect("double starts with rows that are deleted", true, try doubles(.purgedRows))
                expect("starts before their time by the clock of the host", true, try early(.hostClock))
                report.print()
            }
        }
    }

#endif
