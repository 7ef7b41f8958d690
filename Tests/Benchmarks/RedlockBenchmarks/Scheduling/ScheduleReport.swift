// SPDX-License-Identifier: Apache-2.0

/// What was found about scheduled tasks, for people who read it on a terminal.
struct ScheduleReport: RowReport {
    let rows: [ScheduleRow]

    var text: String {
        let blocks = [rates, lateness, idleWorkers, bursts, obstacles, TextTable(targets).lines]
        return blocks.filter { $0.count > 1 }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private func rows(_ workload: ScheduleRow.Workload) -> [ScheduleRow] {
        rows.filter { $0.workload == workload && !$0.rounds.isEmpty }
    }

    /// Our row that a row is compared with.
    private func ours(besides row: ScheduleRow) -> ScheduleRow? {
        rows(row.workload).first { $0.subject == .redlock && $0.ledger == row.ledger && $0.taskCount == row.taskCount }
    }

    // MARK: Tables

    private var rates: [String] {
        var table = TextTable(columns: ["tasks of 1 ms, always due", "tasks", "runs/s", "redlock to it", "CPU ms/run"])
        for row in rows(.rate) {
            table.add([
                "\(row.subject.rawValue), \(row.ledger.rawValue)",
                "\(row.taskCount)",
                number(row.median(\.runsPerSecond)),
                row.subject == .redlock ? "" : number(ours(besides: row)?.rate(to: row), digits: 2),
                number(
                    row.median { measured in measured.processorSeconds.map { $0 * 1_000 / Double(measured.runs) } },
                    digits: 2
                ),
            ])
        }
        return table.lines
    }

    private var lateness: [String] {
        var table = TextTable(columns: ["how late tasks start", "tasks", "runs/s", "p50 ms", "p99 ms", "longest ms"])
        for row in rows(.lateness) {
            let percentiles: [(Latency) -> Double] = [\.median, \.p99, \.longest]
            table.add(
                [row.ledger.rawValue, "\(row.taskCount)", number(row.median(\.runsPerSecond))]
                    + percentiles.map { value in
                        number(row.median { $0.lateness.map { value($0) / 1_000 } }, digits: 1)
                    }
            )
        }
        return table.lines
    }

    private var idleWorkers: [String] {
        var table = TextTable(columns: ["a worker with nothing to do", "tasks", "queries/s", "CPU %"])
        for row in rows(.idle) {
            table.add([
                row.ledger.rawValue,
                "\(row.taskCount)",
                number(row.median(\.queriesPerSecond), digits: 2),
                number(row.median(\.processorPercent), digits: 2),
            ])
        }
        return table.lines
    }

    private var bursts: [String] {
        var table: TextTable = TextTable(columns: [
            "due at once on eight workers", "tasks", "runs/s", "lock attempts/run", "p99 ms",
        ])
        for row in rows(.burst) {
            table.add([
                row.ledger.rawValue,
                "\(row.taskCount)",
                number(row.median(\.runsPerSecond)),
                number(row.median(\.attemptsPerRun), digits: 2),
                number(row.median { $0.lateness.map { $0.p99 / 1_000 } }),
            ])
        }
        return table.lines
    }

    private var obstacles: [String] {
        let reasons = rows.compactMap { row in row.obstacle.map { "\(row.title): \($0)" } }
        return reasons.isEmpty ? [] : ["Not measured:"] + reasons
    }

    private func number(_ value: Double?, digits: Int = 0) -> String {
        value.map { NumberText.grouped($0, decimals: digits) } ?? "-"
    }

    // MARK: Targets

    /// What is asked for, of all that was measured.
    var targets: [BenchmarkReport.TargetResult] {
        let rates = rows(.rate).compactMap { row -> BenchmarkReport.TargetResult? in
            guard let floor = row.subject.leastRatio else { return nil }
            return target("runs/s to \(row.title)", ours(besides: row)?.rate(to: row), atLeast: floor)
        }
        let lateness = rows(.lateness).map { row in
            target(
                "lateness p99, \(row.title)",
                row.median { $0.lateness.map { $0.p99 / 1_000 } },
                atMost: 20,
                unit: "ms"
            )
        }
        let idle = rows(.idle).flatMap { row in
            [
                target(
                    "queries of an idle worker, \(row.title)",
                    row.median(\.queriesPerSecond),
                    atMost: 1,
                    unit: "/s"
                ),
                target("CPU of an idle worker, \(row.title)", row.median(\.processorPercent), atMost: 1, unit: "%"),
            ]
        }
        let bursts: [BenchmarkReport.TargetResult] = rows(.burst).map {
            target("lock attempts per run, \($0.title)", $0.median(\.attemptsPerRun), atMost: 1.2)
        }
        return rates + lateness + idle + bursts
    }

    private func target(
        _ title: String,
        _ measured: Double?,
        atLeast floor: Double? = nil,
        atMost ceiling: Double? = nil,
        unit: String = ""
    ) -> BenchmarkReport.TargetResult {
        BenchmarkReport.TargetResult(
            title: title,
            measured: measured,
            limit: floor ?? ceiling ?? 0,
            isFloor: floor != nil,
            unit: unit
        )
    }
}

extension ScheduleRow.Subject {
    /// How many times as many tasks we are to run; nil where that is only told.
    fileprivate var leastRatio: Double? {
        switch self {
        case .redlock: nil
        case .shedLock: 0.5
        case .procrastinate, .redBeat: 2
        // It takes many jobs in one transaction, and ends many in another: after a crash, it is not known which of them ran.
        case .pgQueuer: nil
        }
    }
}
