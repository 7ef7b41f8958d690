// SPDX-License-Identifier: Apache-2.0

#if GRDB && SQLite && PostgreSQL && os(Linux)

    import MutationSwitch
    import Foundation
    import GRDB
    import LocalRedis
    import TestSupport
    import Testing
    import TrialSupport

    @testable import UnitClaimant

    /// Each unit has one user, whatever befalls the processes that want it.
    @Suite(.tags(.load), .serialized)
    struct PoolTrialTests {
        @Test(
            "Processes are killed and stopped, a node and the database fail, units come and go: no unit is in two hands, unclean, or lost"
        )
        func whatIsClaimedIsAlone() async throws {
            let scale = PoolTrialScale.wanted
            try await withTrialSite(maximumTTL: scale.lockTTL, databaseSettings: ["max_connections=200"]) { site in
                let trial = try await PoolTrial(scale, on: site)
                do {
                    try await trial.run()
                    try await Self.report(trial)
                } catch {
                    Issue.record(error)
                }
                await trial.end()
            }
        }

        private static func report(_ trial: PoolTrial) async throws {
            var report = TrialReport("trial of a pool")
            let (scale, log) = (trial.scale, trial.log)
            func none(_ name: String, _ count: Int) { report.expect(name, "0", "\(count)", count == 0) }

            let claims = try log.count("SELECT * FROM used")
            report.expect("claims", ">= \(scale.claims)", "\(claims)", claims >= scale.claims)
            report.tell("processes killed", "\(try log.count("SELECT * FROM fault WHERE what = 'kill'"))")
            report.tell("processes stopped", "\(try log.count("SELECT * FROM fault WHERE what LIKE 'stop%'"))")
            for row in try log.rows("SELECT reason, count(*) AS count FROM failed GROUP BY reason") {
                report.tell("  failed: \(row["reason"] as String)", "\(row["count"] as Int)")
            }
            none("uses of one unit at a time by two claims", try await trial.overlappingUses())
            none("uses under an old token", trial.devices.map(\.account.staleUses).reduce(0, +))
            none("units handed out unclean", trial.devices.map(\.account.uncleanBeginnings).reduce(0, +))
            none("contradictions in the book", try await trial.contradictions().count)
            let waits = try log.rows("SELECT wait_ms FROM used").map { Duration.milliseconds($0["wait_ms"] as Int64) }
            report.tell("waits", waits.summary)
            report.expect(
                "longest wait",
                "<= \(scale.longestWait)",
                "\(waits.max() ?? .zero)",
                waits.max() ?? .zero <= scale.longestWait
            )
            let time = try await trial.timeUntilAllAreFree()
            report.expect("all units free after the end", "<= 30 s", "\(time)", time <= .seconds(30))
            report.print()
        }

        // MARK: Controls

        @Test(
            "Pools without gates, without a comparison of tokens, or without locks are found out",
            .enabled(if: Repetition.isFull, "takes minutes; the simulation finds the same mistakes each time"),
            arguments: [ClaimantPlan.Mistake.noGates, .listOfFreeUnits] + (isMutatedCopy ? [.markWithoutToken] : [])
        )
        func commonMistakesAreFound(_ mistake: ClaimantPlan.Mistake) async throws {
            var scale = PoolTrialScale.short
            scale.longestUse = .milliseconds(500)
            try await withTrialSite(maximumTTL: scale.lockTTL, databaseSettings: ["max_connections=200"]) { site in
                let trial = try await PoolTrial(scale, on: site, mistake: mistake)
                do {
                    if mistake == .listOfFreeUnits {
                        try await eventually { try trial.log.count("SELECT * FROM used") > 20 }
                        await site.redis[0].kill()
                        try await site.redis[0].restart(.emptied)
                    }
                    try await trial.run {
                        let accounts = trial.devices.map(\.account)
                        return accounts.contains {
                            mistake == .markWithoutToken ? $0.uncleanBeginnings > 0 : $0.staleUses > 0
                        }
                    }
                } catch {
                    Issue.record(error)
                }
                await trial.end()
            }
        }

        @Test(
            "Without units that are kept for it, a claim of many is passed by hundreds of others",
            .enabled(if: isMutatedCopy),
            .enabled(if: Repetition.isFull, "takes minutes; the simulation finds the same mistake each time")
        )
        func largeClaimsStarve() async throws {
            var scale = PoolTrialScale.short
            (scale.processes, scale.tasks, scale.units) = (2, 8, [12, 12, 12])
            // So long that units are hardly ever free.
            scale.longestUse = .seconds(1)
            func passes(_ mistake: ClaimantPlan.Mistake?) async throws -> Int {
                var count = 0
                try await withTrialSite(maximumTTL: scale.lockTTL, databaseSettings: ["max_connections=200"]) { site in
                    let trial = try await PoolTrial(scale, on: site, mistake: mistake)
                    try await eventually { try trial.log.count("SELECT * FROM used") > 20 }
                    // Long enough for hundreds of claims, on a busy machine too; the right pool does not use the time up.
                    count = try await trial.claimsServedBeforeOneOfAllUnits(within: .seconds(60))
                    await trial.end()
                }
                return count
            }
            let (right, wrong) = (try await passes(nil), try await passes(.noUnitsKept))
            #expect(wrong > 3 * right, "\(right) with units that are kept, and \(wrong) without")
        }
    }

#endif
