// SPDX-License-Identifier: Apache-2.0

/// What was found about sessions, for people who read it on a terminal.
struct SessionReport: RowReport {
    let rows: [SessionRow]

    var text: String {
        let blocks = [requests, handOvers, services, obstacles, TextTable(targets).lines]
        return blocks.filter { $0.count > 1 }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private func rows(_ workload: SessionRow.Workload) -> [SessionRow] {
        rows.filter { $0.workload == workload && !$0.rounds.isEmpty }
    }

    /// The row of a subject that was measured in turn with another row.
    private func row(_ subject: SessionRow.Subject, beside other: SessionRow) -> SessionRow? {
        rows(other.workload).first { $0.subject == subject && $0.concurrency == other.concurrency }
    }

    // MARK: Tables

    private var requests: [String] {
        var table = TextTable(columns: [
            "requests in one process", "at a time", "requests/s", "to GET and SET", "CPU µs/request", "writes/request",
        ])
        for row in rows(.requests) {
            table.add([
                row.subject.rawValue,
                "\(row.concurrency)",
                number(row.median(\.requestsPerSecond)),
                row.subject == .getAndSet
                    ? "" : number(self.row(.getAndSet, beside: row).flatMap { row.rate(to: $0) }, digits: 2),
                number(row.median(\.processorMicrosecondsPerRequest)),
                number(row.median(\.writesPerRequest), digits: 2),
            ])
        }
        return table.lines
    }

    private var handOvers: [String] {
        var table = TextTable(columns: ["from one request to the next in a session", "at a time", "p50 ms", "p99 ms"])
        for row in rows(.handOver) {
            table.add([
                row.subject.rawValue,
                "\(row.concurrency)",
                number(row.median { milliseconds($0.handOver?.median) }, digits: 2),
                number(row.median { milliseconds($0.handOver?.p99) }, digits: 2),
            ])
        }
        return table.lines
    }

    private var services: [String] {
        var table = TextTable(columns: [
            "requests through HTTP", "connections", "requests/s", "merge to it", "p50 ms", "p99 ms",
        ])
        for row in rows(.http) {
            table.add([
                row.subject.rawValue,
                "\(row.concurrency)",
                number(row.median(\.requestsPerSecond)),
                row.subject == .merge ? "" : number(self.row(.merge, beside: row)?.rate(to: row), digits: 2),
                number(row.median { milliseconds($0.latency?.median) }, digits: 1),
                number(row.median { milliseconds($0.latency?.p99) }, digits: 1),
            ])
        }
        return table.lines
    }

    private var obstacles: [String] {
        let reasons = rows.compactMap { row in row.obstacle.map { "\(row.title): \($0)" } }
        return reasons.isEmpty ? [] : ["Not measured:"] + reasons
    }

    private func milliseconds(_ microseconds: Double?) -> Double? { microseconds.map { $0 / 1_000 } }

    private func number(_ value: Double?, digits: Int = 0) -> String {
        value.map { NumberText.grouped($0, decimals: digits) } ?? "-"
    }

    // MARK: Targets

    /// What is asked of sessions, as far as it was measured.
    var targets: [BenchmarkReport.TargetResult] {
        let rates = rows(.requests).compactMap { row -> BenchmarkReport.TargetResult? in
            guard let limit = row.subject.leastRate, let usual = self.row(.getAndSet, beside: row) else { return nil }
            return BenchmarkReport.TargetResult(
                title: "requests/s to GET and SET, \(row.title)",
                measured: row.rate(to: usual),
                limit: limit,
                isFloor: true,
                unit: ""
            )
        }
        // They write once in a twelfth of the idle timeout, which is longer than a measurement.
        let writes = rows(.requests).filter { $0.subject == .readOnly }.map { row in
            ceiling("writes, \(row.title)", row.rounds.compactMap(\.writes).max().map(Double.init), 0)
        }
        let handOvers = rows(.handOver).filter { $0.subject == .exclusive }.flatMap { row in
            [
                ceiling(
                    "to the next request p50, \(row.title)",
                    row.median { milliseconds($0.handOver?.median) },
                    2,
                    "ms"
                ),
                ceiling("two with the session at once, \(row.title)", row.rounds.map { Double($0.overlaps) }.max(), 0),
            ]
        }
        return rates + writes + handOvers
    }

    private func ceiling(
        _ title: String,
        _ measured: Double?,
        _ limit: Double,
        _ unit: String = ""
    ) -> BenchmarkReport.TargetResult {
        BenchmarkReport.TargetResult(title: title, measured: measured, limit: limit, isFloor: false, unit: unit)
    }
}

extension SessionRow.Subject {
    /// Which part of the limit's requests it is to serve; nil where that is only told.
    fileprivate var leastRate: Double? {
        switch self {
        case .readOnly: 0.9
        case .merge: 0.6
        default: nil
        }
    }
}
