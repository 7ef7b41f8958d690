// SPDX-License-Identifier: Apache-2.0

import LockCore
import MutationSwitch
import TestSupport
import Testing

@testable import RedlockSimulator

/// The mistakes that `make mutants` plants, and the assumptions that `make necessity` breaks, are complete; both are
/// parts of `make test`.
@Suite(.tags(.long))
struct PlantedMistakeTests {
    /// The control: without a mistake, the same worlds show nothing.
    @Test
    func nothingIsFoundWhereNothingIsPlanted() {
        for mutant in Mutant.all {
            guard case .client = mutant.mistake else { continue }
            let result = Campaign(seeds: 0..<4) { mutant.scenario(seed: $0) }.run()
            #expect(result.violations.isEmpty, "\(mutant.name): \(result.violations)")
        }
    }

    @Test
    func everyMistakeIsPlanted() {
        let planted = Mutant.all.compactMap { mutant in
            if case .client(let bug) = mutant.mistake { bug } else { nil }
        }
        #expect(
            Set(
                planted + WaitingRun.mistaken.compactMap(\.mistake) + FailoverRun.mutated.compactMap(\.mutant)
                    + DeploysCommand.mutants.map(\.bug)
            )
                == Set(PlantedBug.allCases)
        )
        #expect(Mutant.all.count >= 25)
    }

    @Test
    func everyAssumptionHasItsRow() {
        let rows = Set(Necessity.all.map { String($0.assumption.prefix { $0 != "," }) })
        #expect(rows == Set((1...15).map { "A\($0)" }))
    }
}
