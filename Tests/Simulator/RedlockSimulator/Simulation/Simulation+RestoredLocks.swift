// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import RedlockTesting

/// Tracks locks that reappear because a server lost their release.
///
/// A client does not repeat a confirmed release, so such a lock remains until it expires.
extension Simulation {
    func start(_ node: SimulatedNode, keeping memory: SimulatedServer.Memory) {
        trackRestoredLocks(on: node) { node.start(keeping: memory) }
    }

    /// Records the owner tokens that the node has after `dataLoss`, and did not have before it.
    func trackRestoredLocks<Result>(on node: SimulatedNode, during dataLoss: () -> Result) -> Result {
        let allOwners: () -> Set<String> = { Set(self.resources.flatMap { self.owners(of: $0, on: node) }) }
        let before: Set<String> = allOwners()
        defer { restoredOwners[node.number, default: []].formUnion(allOwners().subtracting(before)) }
        return dataLoss()
    }

    /// The owner tokens of the resource's exclusive lock, shared locks and semaphore slots.
    func owners(of resource: String, on node: SimulatedNode) -> [String] {
        node.server.owners(of: resource) + (0..<Wish.mostSlots).flatMap { node.server.owners(of: resource, slot: $0) }
    }
}
