// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import RedlockTesting

extension Scenario {
    /// Has the clients be servers of one service with a store, and do nothing else.
    mutating func beServers(_ random: inout SeededRandom, allowed: Set<FaultKind>) {
        (holdsElection, schedule) = (false, nil)
        // What more of them show, they show in the worlds of locks.
        if nodeCount > 3 { setNodes(3, quorum: 2) }
        clientCount = random.pick([2, 3])
        nodeTimeout = random.pick([20, 50]) * .millisecond
        maximumTTL = random.pick([1, 2]) * .second
        let quick = nodeTimeout / 200
        delays = quick...quick * random.pick([1, 4, 20])
        faultsEnd = 15 * .second
        let kinds = FaultKind.allCases.filter { FaultKind.ofStores.contains($0) && allowed.contains($0) }
        for _ in 0..<2 where !kinds.isEmpty { faultKinds.insert(random.pick(kinds)) }
        faults = []
        plan(&random)
    }
}
