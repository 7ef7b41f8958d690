// SPDX-License-Identifier: Apache-2.0

/// What was found about sagas, for people who read it on a terminal.
struct SagaReport: RowReport {
    let rows: [SagaRow]

    var text: String {
        var table = TextTable(columns: ["", "tasks", "in a second", "p50 ms", "p99 ms", "MB"])
        for row in rows where row.obstacle == nil {
            let memory = row.median { $0.peakMemoryBytes.map { Double($0) / 1e6 } }.map {
                NumberText.grouped($0, decimals: 0)
            }
            table.add(
                ["\(row.workload.rawValue): \(row.subject.rawValue)", "\(row.tasks)"] + row.figures + [memory ?? "-"]
            )
        }
        let missing = rows.compactMap { row in row.obstacle.map { "not measured: \(row.title): \($0)" } }
        return (table.lines + missing + [""] + TextTable(targets).lines).joined(separator: "\n")
    }

    /// What is asked of sagas, as far as it was measured.
    var targets: [BenchmarkReport.TargetResult] {
        rows.filter { $0.subject == .redlock }.flatMap { own -> [BenchmarkReport.TargetResult] in
            func rate(of one: SagaRow.Subject, to other: SagaRow.Subject) -> Double? {
                let group = rows.filter { $0.workload == own.workload && $0.tasks == own.tasks }
                return group.first { $0.subject == other }.flatMap { other in
                    group.first { $0.subject == one }?.rate(to: other)
                }
            }
            switch own.workload {
            case .barrier:
                return [
                    target(
                        "time with a barrier to that without, \(own.size)",
                        rate(of: .bare, to: .redlock),
                        atMost: 1.35
                    ),
                    target(
                        "the same with an answer, \(own.size)",
                        rate(of: .bare, to: .redlockWithAnswer),
                        atMost: 1.35
                    ),
                    target(
                        "time to dtm's, both by pgbench, \(own.size)",
                        rate(of: .dtmByPgbench, to: .redlockByPgbench),
                        atMost: 1
                    ),
                ]
            case .sagas:
                return [
                    target("sagas to bare transactions, \(own.size)", rate(of: .redlock, to: .bare), atLeast: 0.4),
                    target("sagas to those of DBOS, \(own.size)", rate(of: .redlock, to: .dbos), atLeast: 4),
                ]
            case .takeover, .backlog:
                let worst = own.rounds.compactMap { $0.latency.map { $0.p99 / 1e6 } }.max()
                return [
                    target(
                        "\(own.workload.rawValue): p99 of the worst round, s",
                        worst,
                        atMost: SagaRow.lockTTL / .seconds(1) + 1
                    )
                ]
            }
        }
    }
}
