// SPDX-License-Identifier: Apache-2.0

// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation
import RedlockTesting

/// Changes the set while clients work; commands are killed or overlap, and some clients keep their old list.
extension Simulation {
    private var everyNode: Deployment { Deployment(nodes: Array(nodes.indices), maximumTTL: scenario.maximumTTL) }

    func changeOnline(_ random: inout SeededRandom) {
        guard let state = operatorState else { return }
        if state.futureMembers == nil {
            guard state.runningCommandCount == 0 else { return }
            state.futureMembers = nodes.indices.shuffled(using: &random).prefix(random.pick([1, 3, 3, 5])).sorted()
        }
        let client: SimulatedClient = startOnlineChange(
            state,
            updating: members.filter { $0.number == 0 || random.pick([true, false]) }
        )
        if random.pick([true, false, false]) {
            world.schedule(after: Int64.random(in: 0...random.pick([1, 20]) * .second, using: &random)) {
                client.kill()
            }
        }
    }

    /// Once the faults have ended, repeating the command must complete the change.
    func finishOnlineChange(_ state: OperatorState) {
        for attempt in 0..<4 {
            // An address may lead to a demoted primary for twice the bound; that fault has not ended before then.
            if attempt == 2, state.futureMembers != nil { runUntil(world.now + 2 * (scenario.topology?.bound ?? 0)) }
            if attempt > 0, state.futureMembers != nil { _ = startOnlineChange(state, updating: []) }
            runUntil(world.now + 300 * .second) { state.runningCommandCount == 0 }
        }
        if state.futureMembers != nil { judge.violated(.starved, "the change of the set cannot be completed") }
        for member in members { redeploy(member, with: state.current, state) }
    }

    private func startOnlineChange(_ state: OperatorState, updating updated: [Member]) -> SimulatedClient {
        let (target, isPrepared): ([Int]?, Bool) = (state.futureMembers, state.current == everyNode)
        world.tell("OPERATOR \(isPrepared ? "changes to" : "prepares for") \(target ?? [])")
        return start(
            { [self] client in
                try await client.changeSet(members: isPrepared ? target : nil)
                guard !isPrepared else {
                    state.futureMembers = nil
                    return
                }
                state.current = everyNode
                for member in updated { redeploy(member, with: everyNode, state) }
                if !isDone, state.futureMembers != nil, world.happens(perMille: 700) {
                    _ = startOnlineChange(state, updating: [])
                }
            },
            everyNode,
            state
        )
    }
}
