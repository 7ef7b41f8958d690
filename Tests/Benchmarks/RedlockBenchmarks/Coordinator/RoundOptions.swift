// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// How often and for how long a use case is measured, and what a missed target leads to.
struct RoundOptions: ParsableArguments {
    @Option(help: "How often everything is measured; what is told is the median.")
    var rounds: Int = 3
    @Option(help: "How long one measurement of a rate goes on; others may take longer.")
    var seconds: Double = 3
    @Flag(help: "Fails if a target is missed.")
    var check = false
    @Flag(help: "Shows no progress.")
    var quiet = false

    func validate() throws {
        guard rounds > 0 else { throw ValidationError("--rounds must be 1 at least") }
        guard seconds > 0, seconds <= 60 else { throw ValidationError("--seconds must be above 0, and 60 at most") }
    }

    /// Measures until a signal comes, and prints what was found.
    ///
    /// - Throws: `ExitCode.failure` for a missed target, where that is asked for.
    func printReport<Report: RowReport>(
        _: Report.Type,
        _ measure: @escaping @Sendable (ProgressLine) async throws -> [Report.Row]
    ) async throws {
        let isQuiet = quiet
        let rows = try await cancelledBySignals {
            let progress = ProgressLine(isQuiet: isQuiet)
            defer { progress.end() }
            return try await measure(progress)
        }
        let report = Report(rows: rows)
        print(report.text)
        if check, report.targets.contains(where: { !$0.isMet }) { throw ExitCode.failure }
    }

    /// The workloads of a list with commas, for `@Option(transform:)`.
    static func workloads<Workload: RawRepresentable & CaseIterable>(_ text: String) throws -> [Workload]
    where Workload.RawValue == String {
        try text.split(separator: ",").map { name in
            guard let workload = Workload(rawValue: String(name)) else {
                let names = Workload.allCases.map(\.rawValue).joined(separator: ", ")
                throw ValidationError("there is no workload \(name), but \(names)")
            }
            return workload
        }
    }
}

/// What was found about a use case.
protocol RowReport {
    associatedtype Row: Sendable

    init(rows: [Row])
    /// For people who read it on a terminal.
    var text: String { get }
    /// What is asked of the use case, as far as it was measured.
    var targets: [BenchmarkReport.TargetResult] { get }
}

extension RowReport {
    /// A figure that has a lowest or a highest value.
    func target(
        _ title: String,
        _ measured: Double?,
        atLeast floor: Double? = nil,
        atMost ceiling: Double = 0
    ) -> BenchmarkReport.TargetResult {
        BenchmarkReport.TargetResult(
            title: title,
            measured: measured,
            limit: floor ?? ceiling,
            isFloor: floor != nil,
            unit: ""
        )
    }
}
