// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import Redlock
import RedlockSimulation

/// Worlds whose tokens are a day ahead of the clocks, as after a clock step, so that only the buckets order them.
extension Simulation {
    private var leadingToken: Int64 { (Self.beginning + 86_400 * .second) / 1_000 }

    func moveTokensAhead() {
        for node in nodes {
            _ = node.server.execute(["HSET", "redlock:tokens", TokenBuckets.floorField, "\(leadingToken)"])
        }
    }

    /// The other nodes restore a minority, as long as they can be reached.
    func waiveTokensIfUnrestorable() {
        guard scenario.areTokensAhead, judge.countersWereLost else { return }
        let lostCount: Int = nodes.count { node in
            // A node that has granted without a floor should have been restored first.
            let hasVoted: Bool =
                node.server.execute(["HMGET", "redlock:tokens", TokenBuckets.timeField]) != .array([.null])
            let bound: Int64 = node.server.tokenBound(of: "")
            return bound < leadingToken && !(hasVoted && bound == 0)
        }
        guard lostCount > scenario.nodeCount / 2 || !scenario.keepsNodesReachable else { return }
        judge.waiveTokenOrder("tokens ahead of the clock cannot be restored")
    }

    /// Turns the set into one of 0.4.0, with a counter for each name, and upgrades it while the faults strike.
    func beginWithCounters(_ state: OperatorState) {
        guard state.current.nodes.allSatisfy({ record(of: nodes[$0]) != nil }) else { return }
        for node in state.current.nodes.map({ nodes[$0] }) {
            guard var record = record(of: node) else { continue }
            record.hasTokenBuckets = false
            _ = node.server.execute(["SET", "redlock:node", record.text])
            node.server.delete("redlock:tokens")
            // The last grant may have had a bare quorum.
            for resource in resources where node.number <= state.current.nodes.count / 2 {
                _ = node.server.execute(["SET", "redlock:fence:\(resource)", "\(leadingToken)"])
            }
            node.server.load(node.server.snapshot())
        }
        for resource in resources { judge.fenceRaised(of: resource, to: leadingToken) }
        state.pending = state.current
        for attempt in 0..<3 {
            let fault = PlannedFault(kind: .update, time: 0, duration: 0, chance: scenario.seed &+ UInt64(attempt))
            world.schedule(after: Int64(1 + 2 * attempt) * .second) { [unowned self] in
                if state.pending != nil { strike(fault) }
            }
        }
    }
}
