// SPDX-License-Identifier: Apache-2.0

/// Columns of text: the first is aligned to the left, the others to the right.
struct TextTable {
    private var rows: [[String]]

    init(columns: [String]) {
        rows = [columns]
    }

    mutating func add(_ row: [String]) {
        rows.append(row)
    }

    var lines: [String] {
        let columnCount = rows.map(\.count).max() ?? 0
        let widths = (0..<columnCount).map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { row in
            zip(row, widths).enumerated().map { column, cell in
                let blanks = String(repeating: " ", count: cell.1 - cell.0.count)
                return column == 0 ? cell.0 + blanks : blanks + cell.0
            }.joined(separator: "  ")
        }
    }
}

extension TextTable {
    /// What was asked for, and what became of it.
    init(_ targets: [BenchmarkReport.TargetResult]) {
        self.init(columns: ["target", "asked", "measured", ""])
        for target in targets {
            let digits = target.limit < 100 ? 2 : 0
            add([
                target.title,
                "\(target.isFloor ? "≥" : "≤") \(NumberText.grouped(target.limit, decimals: digits))"
                    + (target.unit.isEmpty ? "" : " \(target.unit)"),
                target.measured.map { NumberText.grouped($0, decimals: digits) } ?? "-",
                target.isMet ? "met" : "missed",
            ])
        }
    }
}
