// SPDX-License-Identifier: Apache-2.0

#if GRDB && SQLite && PostgreSQL && os(Linux)

    import Foundation
    import GRDB
    import InventoryManagement
    import Testing
    import TestSupport
    import TrialSupport

    @testable import StockSeller

    /// What is sold is there, whatever befalls the processes of a shop.
    @Suite(.serialized)
    struct StockTrialTests {
        @Test(
            "Processes are killed and stopped, a node and the database fail: nothing is sold twice, nothing is stranded, each order counts once"
        )
        func whatIsSoldIsThere() async throws {
            let scale = StockTrialScale.wanted
            try await withTrialSite(maximumTTL: scale.lockTTL, databaseSettings: ["max_connections=200"]) { site in
                let trial = try await StockTrial(scale, on: site)
                do { try await trial.run() } catch { Issue.record(error) }
                trial.end()
                try Self.report(trial)
            }
        }

        private static func report(_ trial: StockTrial) throws {
            var report = TrialReport("trial of a stock")
            let (scale, log) = (trial.scale, trial.log)
            func none(_ name: String, _ count: Int) { report.expect(name, "0", "\(count)", count == 0) }

            let buyers = try log.count(
                "SELECT buyer FROM sold WHERE process >= 0 UNION SELECT buyer FROM refused"
            )
            report.expect("buyers", "\(scale.buyers)", "\(buyers)", buyers == scale.buyers)
            for row in try log.rows("SELECT reason, count(DISTINCT buyer) AS count FROM refused GROUP BY reason") {
                report.tell("  refused: \(row["reason"] as String)", "\(row["count"] as Int)")
            }
            report.tell("processes killed", "\(try log.count("SELECT * FROM fault WHERE what = 'kill'"))")
            report.tell("processes stopped", "\(try log.count("SELECT * FROM fault WHERE what LIKE 'stop%'"))")
            none("units sold that there never were", try trial.oversold())
            let sold: Int =
                try log.value(
                    "SELECT sum(quantity) FROM (SELECT DISTINCT buyer, article, quantity, process < 0 FROM sold)"
                ) ?? 0
            report.expect("units sold in the end", "\(scale.supply)", "\(sold)", sold == scale.supply)
            let (told, moved) = (
                "SELECT DISTINCT buyer, article, quantity FROM sold WHERE process >= 0",
                "SELECT buyer, article, quantity FROM moved"
            )
            none("orders that were told and did not count once", try log.count("\(told) EXCEPT \(moved)"))
            none(
                "orders that were told to be sold, and then refused",
                try log.count(
                    "SELECT * FROM refused JOIN sold ON sold.buyer = refused.buyer AND sold.process >= 0 AND sold.heard_ns < refused.heard_ns"
                )
            )
            none("deadlocks", try log.value("SELECT max(deadlocks) FROM sample") ?? 0)
            let overdue = try log.rows("SELECT overdue_ms FROM sample").map {
                Duration.milliseconds($0["overdue_ms"] as Int64)
            }
            let name = "units kept for longer than they were to be, p99"
            if scale.isFull {
                report.expect(name, "<= 1 s", overdue.summary, overdue.percentile(99) <= .seconds(1))
            } else {
                report.tell(name, overdue.summary)
            }
            report.print()
        }

        // MARK: Controls

        @Test(
            "Shops that trust a lock alone, look before the buyer pays, or at each line alone, sell too much; those that look at one row, too little",
            arguments: SellerPlan.Mistake.allCases
        )
        func commonMistakesAreFound(_ mistake: SellerPlan.Mistake) async throws {
            var scale = StockTrialScale.short
            // Long enough for several processes to stand still while there is something to sell.
            (scale.units, scale.popularUnits) = (scale.units * 2, scale.popularUnits * 2)
            (scale.buyers, scale.duration) = (scale.buyers * 5, scale.duration * 2)
            try await withTrialSite(maximumTTL: scale.lockTTL, databaseSettings: ["max_connections=200"]) { site in
                let trial = try await StockTrial(scale, on: site, mistake: mistake)
                defer { trial.end() }
                if mistake == .lockAlone { try await trial.resumeFormerHolder() }
                try await trial.run {
                    // As many as one buyer asks for are enough.
                    mistake == .rowsNotAdded ? try await trial.stranded() >= 2 : try trial.oversold() > 0
                }
            }
        }
    }

#endif
