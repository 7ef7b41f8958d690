// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && GRDB && PostgreSQL && os(Linux)

    import MutationSwitch
    import Foundation
    import GRDB
    import TestSupport
    import Testing
    import TrialSupport

    @testable import SessionServer

    /// What browsers were told is so, whatever befalls the servers of a service.
    @Suite(.serialized)
    struct SessionTrialTests {
        @Test(
            "Servers are killed and stopped, a node and the store fail: no change is lost, no sign-out undone, no old cookie leads to a user"
        )
        func whatBrowsersWereToldIsSo() async throws {
            let scale = SessionTrialScale.wanted
            try await withTrialSite(maximumTTL: scale.lockTTL) { site in
                let trial = try SessionTrial(scale, on: site)
                do { try await trial.run() } catch { Issue.record(error) }
                trial.end()
                try Self.report(trial)
            }
        }

        private static func report(_ trial: SessionTrial) throws {
            var report = TrialReport("trial of sessions")
            let (scale, log, judge) = (trial.scale, trial.log, SessionTrialJudge(log: trial.log))
            func none(_ name: String, _ count: Int) { report.expect(name, "0", "\(count)", count == 0) }
            func tell(_ name: String, _ query: String) throws { report.tell(name, "\(try log.count(query))") }

            let requests = try log.count("SELECT * FROM request")
            let wanted = scale.visitors * scale.pages * SessionTrialScale.requestsPerPage
            report.expect("requests", ">= \(wanted)", "\(requests)", requests >= wanted)
            for kind in TrialVisitor.Kind.allCases {
                let rows = try log.rows(
                    "SELECT outcome, count(*) AS count FROM request WHERE kind = ? GROUP BY outcome ORDER BY outcome",
                    [kind.rawValue]
                )
                let outcomes = rows.map { "\($0["count"] as Int) \($0["outcome"] as String)" }
                report.tell("  \(kind.rawValue)", outcomes.joined(separator: ", "))
            }
            try tell("servers killed", "SELECT * FROM fault WHERE what = 'kill'")
            try tell("servers stopped for longer than a lock lives", "SELECT * FROM fault WHERE what LIKE 'stop%'")
            none("reads without a view that was kept", try judge.wrongCounts(of: "view", in: "views"))
            none("reads without a payment that was kept", try judge.wrongCounts(of: "pay", in: "payments"))
            none("requests that a new cookie lost", try judge.lostRequests())
            none("payments that another request undid", try judge.undonePayments())
            let attempts = try log.count("SELECT * FROM intrusion WHERE status = 401")
            report.expect("old cookies that were refused", "> 0", "\(attempts)", attempts > 0)
            none("old cookies that led to a user", try judge.intrusions())
            none("answers that no browser should get", try judge.unexpectedAnswers())
            let overdue = try judge.overdue(after: scale.wait, stop: scale.stop)
            let name = "waits of more than \(scale.wait), beyond that, p99"
            if scale.isFull {
                report.expect(name, "<= 50 ms", overdue.summary, overdue.percentile(99) <= .milliseconds(50))
            } else {
                report.tell(name, overdue.summary)
            }
            report.print()
        }

        // MARK: Controls

        /// Each mistake, and what shows it.
        private static let mistakes: [(ServerPlan.Mistake, @Sendable (SessionTrialJudge) throws -> Int)] = [
            (.wholeSessionWritten, { try $0.wrongCounts(of: "view", in: "views") }),
            (.tokenComparedAtWrite, { try $0.undonePayments() }),
            (.signInForwarded, { try $0.intrusions() }),
        ]

        @Test(
            "Services that do with their sessions what most do lose changes, undo payments, and let in a planted cookie"
        )
        func commonMistakesAreFound() async throws {
            var scale = SessionTrialScale.short
            scale.servers = 2
            // As many pages in a second, until the mistake shows.
            (scale.pages, scale.duration) = (scale.pages * 40, scale.duration * 40)
            // So that a payment goes on when its server does, and another one waits for it.
            (scale.work, scale.wait) = (.milliseconds(700), .seconds(3))
            try await withTrialSite(maximumTTL: scale.lockTTL) { site in
                for (mistake, count) in Self.mistakes where isMutatedCopy || mistake == .wholeSessionWritten {
                    let trial = try SessionTrial(scale, on: site, mistake: mistake)
                    defer { trial.end() }
                    let judge = SessionTrialJudge(log: trial.log)
                    try await trial.run(until: { try count(judge) > 0 })
                }
            }
        }
    }

#endif
