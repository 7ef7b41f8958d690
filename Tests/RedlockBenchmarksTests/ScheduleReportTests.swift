// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import RedlockBenchmarks

@Suite("Report on scheduled tasks")
struct ScheduleReportTests {
    private func row(_ subject: ScheduleRow.Subject, runs: [Int], obstacle: String? = nil) -> ScheduleRow {
        ScheduleRow(
            workload: .rate,
            ledger: .postgreSQL,
            subject: subject,
            taskCount: 16,
            rounds: runs.map { ScheduleMeasurement(seconds: 1, runs: $0) },
            obstacle: obstacle
        )
    }

    @Test("A rate is compared within each round, as the machine is slower for a while")
    func ratiosWithinRounds() throws {
        let report = ScheduleReport(rows: [
            row(.shedLock, runs: [1_000, 100, 1_000]), row(.redlock, runs: [600, 60, 600]),
        ])
        let target = try #require(report.targets.first)
        #expect(report.targets.count == 1)
        #expect(target.measured == 0.6)
        #expect(target.isMet)
    }

    @Test("Half of what the limit reaches is asked for, and not less")
    func slowWorker() {
        let report = ScheduleReport(rows: [row(.shedLock, runs: [1_000]), row(.redlock, runs: [499])])
        #expect(report.targets.map(\.isMet) == [false])
    }

    @Test("A program that is not installed is told, and is no target")
    func missingProgram() {
        let report = ScheduleReport(rows: [
            row(.redlock, runs: [500]),
            row(.procrastinate, runs: [], obstacle: "x is not installed"),
        ])
        #expect(report.targets.isEmpty)
        #expect(report.text.contains("Procrastinate, PostgreSQL, 16 tasks: x is not installed"))
    }

    @Test("An idle worker that asks more than once a second misses its target")
    func idleWorker() {
        for (queries, isMet) in [(9.0, true), (11, false)] {
            var idle = ScheduleRow(workload: .idle, ledger: .redis, taskCount: 10)
            idle.rounds = [ScheduleMeasurement(seconds: 10, runs: 0, processorSeconds: 0.01, queries: queries)]
            #expect(ScheduleReport(rows: [idle]).targets.map(\.isMet) == [isMet, true])
        }
    }
}
