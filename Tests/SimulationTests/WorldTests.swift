// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

@testable import RedlockSimulator

/// Worlds in which the client runs unchanged.
///
/// Few; `make simulate` runs many, and is a part of `make test`.
@Suite(.serialized)
struct WorldTests {
    @Test(.tags(.long))
    func nothingIsViolated() {
        let result = Campaign(seeds: 0..<UInt64(Repetition.count(750))) { Scenario(seed: $0) }.run()
        for (seed, violation) in result.violations {
            let lines = Replay(Scenario(seed: seed), violation).lines()
            Issue.record("seed \(seed): \(lines.joined(separator: "\n"))")
        }
        // A world in which little happens shows little.
        #expect(result.grants > Repetition.count(7_500))
        #expect(result.terms > Repetition.count(150))
        #expect(result.faults > Repetition.count(2_250))
        #expect(result.eventsBesidesHeartbeats > Repetition.count(750_000))
    }

    /// In this world, a ledger with a short round trip declines to reserve a due task.
    @Test
    func aWorkerBacksOffFromATaskThatItCannotReserve() {
        let outcome = Simulation(Scenario(seed: 11_934)).run()
        #expect(outcome.violation == nil && outcome.runs > 0)
    }

    /// In this world, the only node is promoted and flushed, and a deploy then replaces every client.
    @Test
    func tasksRunOnceAnOperatorUpdatesAStrandedSet() {
        let outcome = Simulation(Scenario(seed: 10_505, useCase: .scheduledTasks)).run()
        #expect(outcome.violation == nil && outcome.runs > 1)
    }

    @Test
    func neighbouringSeedsShareNoRandomValues() {
        let values = (0..<1_000).flatMap { Scenario(seed: $0).faults.map(\.chance) }
        #expect(values.count > 3_000 && Set(values).count == values.count)
    }

    @Test("Where clients ask for a lock at the same moment, none sleeps while the lock is free")
    func nobodySleepsInABurst() {
        let result = Campaign(seeds: 0..<UInt64(Repetition.count(300))) { Scenario(seed: $0, useCase: .bursts) }.run()
        #expect(result.violations.isEmpty, "\(result.violations)")
    }

    @Test
    func sameSeedGivesTheSameWorld() {
        var campaign = Campaign(seeds: 1_000..<1_000 + UInt64(Repetition.count(30))) { Scenario(seed: $0) }
        campaign.repeatsOneOf = 1
        let result = campaign.run()
        #expect(result.repeated == Repetition.count(30))
        #expect(result.unlikeRepeats.isEmpty)
    }

    @Test(
        "In elections there are never two valid terms at a time, numbers grow, and there is a leader after the faults"
    )
    func electionsAreInOrder() {
        let result = Campaign(seeds: 2_000..<2_000 + UInt64(Repetition.count(60))) { seed in
            var scenario = Scenario(seed: seed, useCase: .locks)
            scenario.holdsElection = true
            scenario.judgesLiveness = true
            return scenario
        }.run()
        #expect(result.violations.isEmpty, "\(result.violations)")
        #expect(result.terms > Repetition.count(300))
        #expect(result.faults > Repetition.count(200))
    }

    @Test("Scheduled tasks start once, in time and by the newest definition, and each time is accounted for")
    func scheduledTasksAreInOrder() {
        let result = Campaign(seeds: 3_000..<3_000 + UInt64(Repetition.count(60))) { seed in
            Scenario(seed: seed, useCase: .scheduledTasks)
        }.run()
        #expect(result.violations.isEmpty, "\(result.violations)")
        #expect(result.runs > Repetition.count(600))
        #expect(result.faults > Repetition.count(200))
    }

    @Test(.tags(.long))
    func otherSeedsGiveOtherWorlds() {
        let traces = (0..<20).map { Simulation(Scenario(seed: $0)).run().trace }
        #expect(Set(traces).count == 20)
    }

    /// Reading along must not change what happens.
    @Test
    func worldThatIsToldIsTheSame() {
        for seed in UInt64(0)..<10 {
            var lines = 0
            let told = Simulation(Scenario(seed: seed)) { _, _ in lines += 1 }.run()
            #expect(told.trace == Simulation(Scenario(seed: seed)).run().trace)
            #expect(lines > 20)
        }
    }

    @Test
    func everyKindOfFaultStrikes() {
        var kinds: Set<FaultKind> = []
        for seed in UInt64(0)..<1_000 { kinds.formUnion(Scenario(seed: seed).faults.map(\.kind)) }
        #expect(kinds == Set(FaultKind.allCases))
    }

    /// The faults that have nothing to do with a violation are left out where it is told.
    @Test
    func replayKeepsOnlyTheFaultsThatAreNeeded() throws {
        let mutant = try #require(Mutant.all.first { $0.name == "release deletes a foreign key" })
        let seed = UInt64(0)
        let scenario = mutant.scenario(seed: seed)
        let violation = try #require(Simulation(scenario).run().violation)
        let lines = Replay(scenario, violation).lines()
        #expect(lines.first?.contains(violation.rule.rawValue) == true)
        #expect(lines.last?.contains("VIOLATION") == true)
        // It shows without any fault, as soon as two want the same.
        let start = try #require(lines.firstIndex(of: "faults that are needed for it:"))
        #expect(lines[start + 1] == "what happened before:")
        #expect(!scenario.faults.isEmpty)
    }
}
