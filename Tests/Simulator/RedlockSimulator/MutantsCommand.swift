// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import Foundation
import MutationSwitch

/// Plants mistakes, one after the other, and looks whether the simulation finds them, and finds nothing without them.
struct MutantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mutants",
        abstract: "Plants mistakes into the client and the scripts, and looks whether the simulation finds each."
    )

    @Option(help: "In how many worlds each must be found.")
    var seeds: UInt64 = 100_000
    @Option(help: "Only the mistakes whose names contain this.")
    var named: String?
    @Option(help: "Tells the world of this seed, for the first of these mistakes.")
    var seed: UInt64?
    @Flag(help: "With --seed: tells the same world without the mistake.")
    var without = false

    func run() throws {
        let mutants = Mutant.all.filter { $0.isOfProduct && $0.isAvailable && named.map($0.name.contains) ?? true }
        let inWaiting = WaitingRun.mistaken.filter { isMutatedCopy && named.map($0.name.contains) ?? true }
        let inFailover = FailoverRun.mutated.filter { isMutatedCopy && named.map($0.name.contains) ?? true }
        let count = mutants.count + inWaiting.count + inFailover.count
        guard count > 0 else { throw ValidationError("there is no mistake \(named ?? "")") }
        if let seed { return try tell(mutants.first, seed: seed) }
        var missed = 0
        print("\("mistake".padded(to: 40)) \("worlds".padded(to: 8)) \("seed".padded(to: 8)) found by")
        for mutant in mutants {
            // A pipe shows it at once, too.
            defer { fflush(nil) }
            guard let found = mutant.find(within: seeds) else {
                missed += 1
                print("\(mutant.name.padded(to: 40)) not found in \(seeds) worlds")
                continue
            }
            var rule = found.violation.rule.rawValue
            if !mutant.isSilentWithoutIt(seed: found.seed) {
                missed += 1
                rule += ", BUT WITHOUT THE MISTAKE AS WELL"
            }
            print(
                "\(mutant.name.padded(to: 40)) \("\(found.worlds)".padded(to: 8)) \("\(found.seed)".padded(to: 8)) \(rule)"
            )
        }
        func report<State>(_ name: String, _ result: StateSearch<State>) {
            if result.violation == nil { missed += 1 }
            let (name, rule) = ("\(name) in the model", result.violation?.0.rawValue ?? "not found")
            print("\(name.padded(to: 40)) \("\(result.states)".padded(to: 8)) \("-".padded(to: 8)) \(rule)")
        }
        for run in inWaiting { report(run.name, run.explore()) }
        for run in inFailover { report(run.name, run.explore()) }
        print("\(count) mistakes planted, \(count - missed) found")
        if !isMutatedCopy { print("these are the mutants of Lua scripts; `make mutants` runs all") }
        if missed > 0 { throw ExitCode.failure }
    }

    private func tell(_ mutant: Mutant?, seed: UInt64) throws {
        guard let mutant else { throw ValidationError("mistakes in the model have no seeds") }
        mutant.plant(!without)
        (without ? mutant.honestScenario(seed: seed) : mutant.scenario(seed: seed)).tell()
    }
}

extension String {
    /// The text with blanks behind it, for a column of a table.
    func padded(to width: Int) -> String {
        self + String(repeating: " ", count: max(0, width - count))
    }
}
