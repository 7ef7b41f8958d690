// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation

/// Counts the instructions of one cycle, which do not depend on how busy the machine is.
struct InstructionsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "instructions",
        abstract: "Counts the instructions of one cycle on three nodes, which a busy machine does not change."
    )

    @Flag(help: "Fails if a cycle takes more instructions than it may, or nothing here counts instructions.")
    var check = false

    /// What one cycle on three nodes may take, acquired and released: a seventh above the 145,000 and 120,000 that were measured,
    /// as the count depends a little on how answers arrive together.
    private static let limits: [BenchmarkReport.Subject: Double] = [.standard: 166_000, .compatible: 137_000]

    func run() async throws {
        var counts: [BenchmarkReport.InstructionCount] = []
        try await BenchmarkServers.with(nodes: 3, isDurable: false) {
            counts = try await InstructionCounter.count(on: $0)
        }
        guard !counts.isEmpty else {
            print("nothing counts instructions here: install valgrind")
            throw check ? ExitCode.failure : ExitCode.success
        }
        var isWithinLimits = true
        for count in counts {
            let limit = Self.limits[count.subject]
            let isWithin = limit.map { count.instructionsPerCycle <= $0 } ?? true
            isWithinLimits = isWithinLimits && isWithin
            print(line(of: count, limit: limit, isWithin: isWithin))
        }
        if check, !isWithinLimits { throw ExitCode.failure }
    }

    private func line(of count: BenchmarkReport.InstructionCount, limit: Double?, isWithin: Bool) -> String {
        let number = Int(count.instructionsPerCycle)
        let judged = limit.map { ", at most \(Int($0)): \(isWithin ? "met" : "MISSED")" } ?? ""
        return "\(count.subject.rawValue): \(number) instructions a cycle, counted by \(count.counter)\(judged)"
    }
}
