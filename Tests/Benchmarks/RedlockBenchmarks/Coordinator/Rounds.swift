// SPDX-License-Identifier: Apache-2.0

/// Something that is measured in every round, in turn with what it is compared with.
protocol MeasuredRow {
    associatedtype Workload: RawRepresentable<String>

    var workload: Workload { get }
    /// What is measured, for people to read.
    var title: String { get }
    /// Why it cannot be measured; nil if it can.
    var obstacle: String? { get }
}

extension ProgressLine {
    /// Measures groups of rows: those of a group in turn, round by round, so that what befalls the machine befalls all of them.
    ///
    /// - Parameters:
    ///   - rounds: how often each workload is measured.
    ///   - measure: measures a row once more, or notes why that cannot be.
    /// - Returns: all rows.
    func measure<Row: MeasuredRow>(
        _ groups: [[Row]],
        rounds: (Row.Workload) -> Int,
        _ measure: (inout Row) async throws -> Void
    ) async throws -> [Row] {
        var measured: [Row] = []
        for var group in groups {
            for round in 1...rounds(group[0].workload) {
                for place in group.indices where group[place].obstacle == nil {
                    show("round \(round), \(group[place].workload.rawValue): \(group[place].title)")
                    try await measure(&group[place])
                }
            }
            measured += group
        }
        return measured
    }
}
