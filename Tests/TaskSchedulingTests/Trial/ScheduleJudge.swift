// SPDX-License-Identifier: Apache-2.0

#if GRDB && PostgreSQL && os(Linux)

    import FencedStorage
    import Foundation
    import GRDB
    import Redlock
    import TaskScheduling
    import TrialSupport

    @testable import ScheduleWorker

    /// Judges a trial by what its runs said of themselves before they did anything else, in tables without keys, and compares that
    /// with the account of the ledger.
    ///
    /// Times are those of this machine, which is the ledger's: what a worker with a wrong clock said is put right.
    struct ScheduleJudge {
        static let tables = [
            "started": ["task", "occurrence", "scheduled_ms", "attempt", "token", "clock_us"],
            "ended": ["task", "occurrence", "attempt", "outcome", "clock_us", "left_us"],
            // How far the clock of a process is ahead.
            "clock": ["ahead_us"],
            // What the ledger tells. The nominal time is that on the clocks of the region, by which a time is told from others.
            "account": [
                "task", "occurrence", "nominal_ms", "scheduled_ms", "attempt", "state", "token",
                "started_ms", "ended_ms", "detail",
            ],
            "omitted": ["task", "first_ms", "last_ms", "count", "reason"],
            "incident": ["task", "kind", "first_ms"],
            "booked": ["task", "occurrence"],
            // From when until when a definition surely counted.
            "reign": ["task", "interval", "start_ms", "end_ms"],
        ]

        /// The beginnings of all runs, with their true times.
        static let starts = "(SELECT started.*, clock_us - ahead_us AS us FROM started JOIN clock USING (process))"

        let log: TrialLog
        let scale: ScheduleTrialScale
        let calmSince: Int64

        init(_ trial: ScheduleTrial) {
            (log, scale, calmSince) = (trial.log, trial.scale, trial.calmSince)
        }

        // MARK: Reading the ledger

        /// Reads what the ledger tells of all tasks.
        func readAccount(of ledger: ScheduleLedger, in database: PostgreSQLDatabase) async throws {
            for status in try await ledger.status(of: WorkerPlan.scheduler) {
                let task = String(status.name.prefix { $0 != "~" })
                for run in status.running + status.waiting { record(run, of: task) }
                let entries = try await ledger.account(of: status.name, in: WorkerPlan.scheduler, limit: 1_000_000)
                for entry in entries {
                    switch entry {
                    // What is open is in the status, too.
                    case .run(let run) where run.ended == nil: break
                    case .run(let run): record(run, of: task)
                    case .omission(let omission):
                        let (first, last) = (Self.nominal(omission.first), Self.nominal(omission.last))
                        let reason = omission.reason.rawValue
                        log.insert([task, first, last, omission.count, reason], of: 0, into: "omitted")
                    }
                }
            }
            let booked = try await database.read { try $0.rows("SELECT task, occurrence FROM booked") }
            for row in booked {
                let (task, occurrence): (String, String) = (try row.get("task"), try row.get("occurrence"))
                log.insert([task, occurrence], of: 0, into: "booked")
            }
        }

        private func record(_ run: RunRecord, of task: String) {
            let row: [(any DatabaseValueConvertible)?] = [
                task, run.occurrence.identifier,
                Self.nominal(run.occurrence), run.occurrence.scheduledFor.milliseconds,
                run.attempt, run.state.rawValue, run.fencingToken?.rawValue,
                run.started?.milliseconds, run.ended?.milliseconds, run.detail,
            ]
            // The name of a worker begins as in `worker-3.4711`.
            let process = run.worker?.split { "-.".contains($0) }.dropFirst().first.flatMap { Int($0) }
            log.insert(row, of: process ?? -1, into: "account")
        }

        private static func nominal(_ occurrence: Occurrence) -> Int64 {
            // The region stands behind it.
            LocalDateTime(String(occurrence.identifier.prefix { $0 != "[" })).map { $0.secondsSince1970 * 1_000 }
                ?? occurrence.scheduledFor.milliseconds
        }

        // MARK: Questions

        /// Something that must not be, and where to read on.
        struct Finding {
            var task: String
            var occurrence: String
            var problem = ""
        }

        /// The occurrences that a query finds, by its columns `task` and `occurrence`.
        func findings(_ query: String, _ arguments: StatementArguments = []) throws -> [Finding] {
            try log.rows(query, arguments).map { Finding(task: $0["task"], occurrence: $0["occurrence"]) }
        }

        /// Occurrences that may run once alone and began twice.
        func doubleStarts() throws -> [Finding] {
            try findings(
                """
                SELECT task, occurrence FROM started WHERE task LIKE 'once-%' GROUP BY task, occurrence HAVING count(*) > 1
                """
            )
        }

        /// Missed occurrences that neither began an incident nor closely followed others, and incidents reported twice.
        func wronglyReported() throws -> [Finding] {
            try findings(
                """
                SELECT task, CAST(first_ms AS text) AS occurrence FROM omitted o WHERE reason = 'missed'
                    AND NOT EXISTS (SELECT * FROM incident WHERE task = o.task AND kind = 'missed' AND abs(first_ms - o.first_ms) <= ?1)
                    AND NOT EXISTS (SELECT * FROM omitted WHERE task = o.task AND reason = 'missed' AND o.first_ms - last_ms BETWEEN 1 AND 14 * ?1)
                UNION SELECT task, CAST(first_ms AS text) FROM incident GROUP BY task, kind, first_ms HAVING count(*) > 1
                """,
                [Int64(scale.interval / .milliseconds(1))]
            )
        }

        /// Runs that began before their time; clocks are read to the millisecond.
        func earlyStarts() throws -> [Finding] {
            try findings("SELECT task, occurrence FROM \(Self.starts) WHERE us < scheduled_ms * 1000 - 1000")
        }

        /// Runs of which the ledger does not know, or knows otherwise.
        func unknownStarts() throws -> [Finding] {
            try findings(
                """
                SELECT s.task, s.occurrence FROM \(Self.starts) s
                LEFT JOIN account a USING (task, occurrence, attempt)
                WHERE a.token IS NOT s.token OR a.process <> s.process OR a.started_ms > s.us / 1000 + 1
                """
            )
        }

        /// Runs that succeeded as the ledger tells, and never began.
        func successesWithoutRun() throws -> [Finding] {
            try findings(
                """
                SELECT a.task, a.occurrence FROM account a LEFT JOIN started s USING (task, occurrence, attempt)
                WHERE a.state = 'succeeded' AND s.token IS NULL
                """
            )
        }

        /// Occurrences that are to run until they succeed, and did not, or did twice, though there was time.
        func unfinished() throws -> [Finding] {
            try findings(
                """
                SELECT task, occurrence FROM account WHERE task LIKE 'repeated-%' GROUP BY task, occurrence
                HAVING sum(state = 'succeeded') <> 1
                    AND NOT (max(state IN ('waiting', 'running')) AND max(scheduled_ms) >= ?)
                """,
                [calmSince]
            )
        }

        /// Attempts without a higher token than one before.
        func lowTokens() throws -> [Finding] {
            try findings(
                """
                SELECT later.task, later.occurrence FROM started later JOIN started former USING (task, occurrence)
                WHERE former.attempt < later.attempt AND former.token >= later.token
                """
            )
        }

        /// Attempts that began though an earlier one had begun, and had not failed by itself.
        private static let repeats = """
            (
                SELECT s.task, s.occurrence, s.attempt FROM started s
                JOIN (SELECT task, occurrence, min(attempt) AS first FROM started GROUP BY task, occurrence) f
                    USING (task, occurrence)
                LEFT JOIN ended e ON e.task = s.task AND e.occurrence = s.occurrence AND e.attempt = s.attempt - 1
                WHERE s.attempt > f.first AND e.outcome IS NOT 'planned'
            )
            """

        func repeatCount() throws -> Int { try log.count("SELECT * FROM \(Self.repeats)") }

        /// Repeats whose former attempt met no fault: neither was its process killed or stopped, nor the database restarted, nor did
        /// it lose its lock.
        func needlessRepeats() throws -> [Finding] {
            try findings(
                """
                SELECT r.task, r.occurrence FROM \(Self.repeats) r
                LEFT JOIN account a ON a.task = r.task AND a.occurrence = r.occurrence AND a.attempt = r.attempt - 1
                WHERE a.detail IS NOT 'its lock was lost' AND NOT EXISTS (
                    SELECT * FROM fault
                    WHERE ? + heard_ns / 1000000 BETWEEN a.started_ms - 1000 AND a.ended_ms + 1000
                        AND (process = a.process AND (what = 'kill' OR what LIKE 'stop%') OR what LIKE 'crashStores%')
                )
                """,
                [log.beganMicroseconds / 1_000]
            )
        }

        /// First attempts that began, as the ledger tells, while another definition counted.
        func supersededStarts() throws -> [Finding] {
            try findings(
                """
                SELECT a.task, a.occurrence FROM account a JOIN reign r USING (task)
                WHERE a.attempt = 1 AND a.started_ms > r.start_ms AND a.started_ms < r.end_ms
                    AND a.nominal_ms % r.interval <> 0
                """
            )
        }

        /// Runs that were booked in one transaction with their success, and have not one row for it.
        func wrongBookings() throws -> [Finding] {
            let tasks = scale.tasks(inEdition: 1).filter(\.isBooked).map { "'\($0.name)'" }.joined(separator: ", ")
            return try findings(
                """
                SELECT task, occurrence, sum(succeeded) AS s, sum(booked) AS b FROM (
                    SELECT task, occurrence, state = 'succeeded' AS succeeded, 0 AS booked FROM account WHERE task IN (\(tasks))
                    UNION ALL SELECT task, occurrence, 0, 1 FROM booked
                ) GROUP BY task, occurrence HAVING s <> b
                """
            )
        }

        /// How long it took until another worker had taken the run of a killed one over.
        func takeovers() throws -> [Duration] {
            let rows = try log.rows(
                """
                SELECT a.ended_ms - max(f.ms) AS ms FROM account a
                JOIN (SELECT process, ? + heard_ns / 1000000 AS ms FROM fault WHERE what = 'kill') f USING (process)
                WHERE a.state = 'lost' AND f.ms BETWEEN a.started_ms AND a.ended_ms
                GROUP BY a.task, a.occurrence, a.attempt
                """,
                [log.beganMicroseconds / 1_000]
            )
            return rows.map { .milliseconds($0["ms"] as Int64) }
        }

        /// How late first attempts began that were due while the database was there, and workers had heard of it.
        ///
        /// What waits for the end of the run before it is as late as its rule has it.
        func lateness() throws -> [Duration] {
            let outages = try log.rows("SELECT heard_ns FROM fault WHERE what LIKE 'crashStores%' ORDER BY heard_ns")
                .map { log.beganMicroseconds + ($0["heard_ns"] as Int64) / 1_000 }
            // Each begins and ends. A worker that missed the database looks again with its next report.
            let recovery = Int64((scale.reportInterval * 1.1 + .seconds(1)) / .microseconds(1))
            let windows = stride(from: 0, to: outages.count - 1, by: 2).map {
                outages[$0]...(outages[$0 + 1] + recovery)
            }
            let waiting = scale.tasks(inEdition: 1).filter { $0.whileRunning == .bufferOne }
            let names = waiting.map { "'\($0.name)'" }.joined(separator: ", ")
            let starts = try log.rows(
                "SELECT scheduled_ms, us FROM \(Self.starts) WHERE attempt = 1 AND task NOT IN (\(names))"
            )
            return starts.compactMap { row in
                let due = (row["scheduled_ms"] as Int64) * 1_000
                return windows.contains { $0.contains(due) } ? nil : .microseconds((row["us"] as Int64) - due)
            }
        }
    }

#endif
