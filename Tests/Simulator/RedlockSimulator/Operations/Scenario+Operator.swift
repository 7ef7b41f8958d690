// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockSimulation
import RedlockTesting

extension Scenario {
    /// Replaces the faults with actions of an operator, and one ordinary kind of fault beside them.
    mutating func addOperator(_ random: inout SeededRandom, allowed: Set<FaultKind>) {
        (hasOperator, holdsElection, minimumHoldPerMille) = (true, false, 0)
        let count: Int = random.pick([1, 1, 3, 3, 3, 5])
        setNodes(count, quorum: count / 2 + 1)
        (clientCount, tasksPerClient) = (random.pick([2, 2, 3]), random.pick([1, 1, 2]))
        nodeTimeout = 50 * .millisecond
        // The longest outlasts the quarantine of an update to a shorter one.
        maximumTTL = random.pick([2, 4, 4, 40]) * .second
        delays = 250_000...250_000 * random.pick([1, 4, 20])
        faultsEnd = 40 * .second + 2 * maximumTTL
        longestRest = random.pick([2, 6]) * .second

        let actions: [FaultKind] = FaultKind.allCases.filter(FaultKind.ofOperators.intersection(allowed).contains)
        let others: [FaultKind] = [.restart, .restart, .stall, .crash, .crash, .breakOff, .nodeStop].filter(
            allowed.contains
        )
        faultKinds = others.isEmpty ? [] : [random.pick(others)]
        for _ in 0..<random.pick([1, 2, 3]) where !actions.isEmpty { faultKinds.insert(random.pick(actions)) }
        // A hand-over uses tokens that were reserved before these actions.
        if !faultKinds.isDisjoint(with: [.olderFiles, .fence, .forcedRelease]) { handOverTime = 0 }
        faults = []
        plan(&random)
    }
}
