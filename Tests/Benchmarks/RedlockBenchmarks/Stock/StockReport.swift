// SPDX-License-Identifier: Apache-2.0

/// What was found about a stock, for people who read it on a terminal.
struct StockReport: RowReport {
    let rows: [StockRow]

    var text: String {
        var table = TextTable(columns: ["", "buyers", "units/s", "p50 ms", "p99 ms", "deadlocks"])
        for row in rows {
            table.add([
                "\(row.workload.rawValue): \(row.subject.rawValue)",
                "\(row.buyers)",
                number(row.median(\.salesPerSecond)),
                number(row.median { $0.latency.map { $0.median / 1_000 } }, digits: 1),
                number(row.median { $0.latency.map { $0.p99 / 1_000 } }, digits: 1),
                "\(row.rounds.map(\.deadlocks).reduce(0, +))",
            ])
        }
        return [table.lines, TextTable(targets).lines].map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private func number(_ value: Double?, digits: Int = 0) -> String {
        value.map { NumberText.grouped($0, decimals: digits) } ?? "-"
    }

    /// What is asked of a stock, as far as it was measured.
    var targets: [BenchmarkReport.TargetResult] {
        let comparisons = rows.filter { $0.subject == .reserve }.flatMap { row -> [BenchmarkReport.TargetResult] in
            let others = rows.filter { $0.workload == row.workload }
            switch row.workload {
            case .spread:
                guard let limit = others.first(where: { $0.subject != .reserve && $0.buyers == row.buyers }) else {
                    return []
                }
                return [
                    target("units/s to the limit, \(row.title)", row.ratio(to: limit, \.salesPerSecond), atLeast: 0.7)
                ]
            case .popular:
                guard let other = others.first(where: { $0.subject == .rowLock }) else { return [] }
                return [
                    target("units/s to a row lock, \(row.title)", row.ratio(to: other, \.salesPerSecond), atLeast: 4),
                    target("p99 to a row lock, \(row.title)", row.ratio(to: other, \.latency?.p99), atMost: 0.5),
                ]
            case .file:
                guard row.buyers > 1, let other = others.first(where: { $0.buyers == 1 }) else { return [] }
                return [
                    target("units/s to one by one, \(row.title)", row.ratio(to: other, \.salesPerSecond), atLeast: 8)
                ]
            }
        }
        let deadlocks = rows.flatMap(\.rounds).map(\.deadlocks).reduce(0, +)
        return comparisons + [target("deadlocks", Double(deadlocks), atMost: 0)]
    }
}
