// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import RedlockTesting

extension Scenario {
    /// Gives the clients scheduled tasks, and nothing else to do.
    mutating func scheduleTasks(_ random: inout SeededRandom, allowed: Set<FaultKind>) {
        holdsElection = false
        // What more of them show, they show in the worlds of locks.
        if nodeCount > 3 { setNodes(3, quorum: 2) }
        clientCount = random.pick([2, 3, 3, 4])
        nodeTimeout = random.pick([20, 50, 100]) * .millisecond
        maximumTTL = random.pick([1, 1, 2, 5]) * .second
        let quick = nodeTimeout / 200
        delays = quick...quick * random.pick([1, 4, 20])
        faultsEnd = 15 * .second + 3 * maximumTTL
        let kinds = FaultKind.allCases.filter { FaultKind.ofStores.contains($0) && allowed.contains($0) }
        for _ in 0..<3 where !kinds.isEmpty { faultKinds.insert(random.pick(kinds)) }
        faults = []
        plan(&random)
        schedule = SchedulePlan(until: faultsEnd, &random)
    }

    /// How far the wall clocks of clients are apart, at most, where something sets them.
    var wallClockDistance: Int64 { schedule == nil ? maximumTTL / 8 : 8 * .second }
}

extension FaultKind {
    /// What strikes only where a use case has a store.
    static let ofStores: Set<FaultKind> = [.ledgerLoss, .ledgerStop, .ledgerClock]
}
