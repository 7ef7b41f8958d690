// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import MutationSwitch

struct DeploysCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "deploys",
        abstract:
            "Checks seeded sequences of crontab deploys against a model, and that each mutant breaks its invariant."
    )

    static let mutants: [(bug: PlantedBug, invariant: DeployModel.Invariant)] = [
        (.replacedLinesIgnored, .once), (.firstOfferNotStored, .accounted), (.deployMissUnreported, .accounted),
        (.pauseNotPassedOn, .paused), (.otherCommandStarts, .oneVersion), (.linesPairedByPosition, .once),
        (.staleHostDeploys, .deleted), (.requestsOutliveCommand, .ownWork), (.formerPauseReturns, .resumed),
    ]

    @Option(help: "The first seed.")
    var seed = 0

    @Option(help: "How many sequences.")
    var sequences = 2_000

    @Flag(help: "Print the events of each sequence that fails.")
    var verbose = false

    func run() throws {
        var failures = 0
        for seed in seed..<seed + sequences {
            let sequence = try DeploySequence(seed: seed)
            guard let violation = sequence.model.violations.first else { continue }
            failures += 1
            print("FAIL  seed \(seed): \(violation.invariant.rawValue): \(violation.text)")
            if verbose { print(sequence.story.joined(separator: "\n")) }
        }
        print("\(sequences) sequences, \(failures) failed")
        for (bug, invariant) in Self.mutants where isMutatedCopy && !verbose {
            plantedBug = bug
            let found = try (0..<2_000).first { seed in
                try DeploySequence(seed: seed).model.violations.contains { $0.invariant == invariant }
            }
            if found == nil { failures += 1 }
            print(
                found.map { "pass  \(bug): seed \($0) breaks \"\(invariant.rawValue)\"" } ?? "FAIL  \(bug) is not found"
            )
        }
        if failures > 0 { throw ExitCode.failure }
    }
}
