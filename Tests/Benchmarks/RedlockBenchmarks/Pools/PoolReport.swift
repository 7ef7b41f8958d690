// SPDX-License-Identifier: Apache-2.0

/// What was found about a pool, for people who read it on a terminal.
struct PoolReport: RowReport {
    let rows: [PoolRow]

    var text: String {
        var table = TextTable(columns: ["", "tasks", "claims or MB/s", "p50 ms", "p99 ms"])
        for row in rows {
            table.add(["\(row.workload.rawValue): \(row.subject.rawValue)", "\(row.tasks)"] + row.figures)
        }
        return [table.lines, TextTable(targets).lines].map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    /// What is asked of a pool, as far as it was measured.
    var targets: [BenchmarkReport.TargetResult] {
        rows.flatMap { row -> [BenchmarkReport.TargetResult] in
            let limit = rows.first {
                $0.workload == row.workload && $0.tasks == row.tasks && [.statements, .direct].contains($0.subject)
            }
            switch (row.workload, row.subject) {
            case (.claim, .pool):
                guard let limit else { return [] }
                return [target("claims to the limit, \(row.title)", row.rate(to: limit), atLeast: 0.35)]
            case (.gap, _):
                return [
                    target(
                        "from one use to the next, p50 ms",
                        row.median { $0.latency.map { $0.median / 1_000 } },
                        atMost: 5
                    )
                ]
            case (.matching, _):
                return [
                    target(
                        "1,000 claims over 10,000 units, ms",
                        row.median { $0.latency.map { $0.median / 1_000 } },
                        atMost: 10
                    )
                ]
            case (.gate, .gate):
                guard let limit else { return [] }
                let more = row.median(with: limit) { own, limit in
                    guard let own = own.latency?.median, let limit = limit.latency?.median else { return nil }
                    return own - limit
                }
                return [
                    target("data through a gate to that without", row.rate(to: limit), atLeast: 0.8),
                    target("what a gate adds to an answer, us", more, atMost: 50),
                ]
            default: return []
            }
        }
    }
}
