// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import Redlock
import RedlockSimulation
import RedlockTesting

/// What an operator does to the servers.
///
/// The judge's claims are waived only in the cases that the guarantees list as undetectable.
extension Simulation {
    func changeServers(_ fault: PlannedFault, _ state: OperatorState, _ random: inout SeededRandom) {
        let idle: [SimulatedNode] = state.current.nodes.map { nodes[$0] }.filter {
            $0.isUp && state.busyUntil[$0.number] ?? 0 <= world.now
        }
        for node in idle.shuffled(using: &random).prefix(random.pick([1, idle.count])) {
            // Clients need one inspection interval to see that a server has become durable.
            state.busyUntil[node.number] =
                world.now + fault.duration + (fault.kind == .configSet ? 13 * .second : .second)
            let end: () -> Void =
                switch fault.kind {
                case .configSet: overrideSettings(of: node, &random)
                case .reconfiguration: reconfigure(node)
                case .olderFiles: copyFiles(of: node)
                case .skippedReplay: skipTransactions(of: node, resetsStatistics: random.pick([true, false]))
                case .replicaRestart: attachReplica(to: node, lag: fault.duration / 2)
                case .replicaOf: demote(node, state, &random)
                default: replace(node, state, &random)
                }
            world.schedule(after: fault.duration) { [unowned self] in
                guard isOpen else { return }
                note(fault)
                world.tell("OPERATOR ends \(fault.kind) on node \(node.number)")
                end()
            }
        }
    }

    /// What survives a power failure under the current settings.
    func syncedData(of node: SimulatedNode) -> SimulatedServer.Memory {
        node.server.settings.isDurable ? .everything : .allButTheLast(microseconds: 1_000_000)
    }

    private func reboot(_ node: SimulatedNode, keeping memory: SimulatedServer.Memory) {
        node.kill()
        start(node, keeping: memory)
    }

    // MARK: Actions; each returns its second half

    private func overrideSettings(of node: SimulatedNode, _ random: inout SeededRandom) -> () -> Void {
        node.server.overrideSettings { settings in
            switch Int.random(in: 0..<4, using: &random) {
            case 0: settings.fsyncPolicy = "everysec"
            case 1: settings.suspendsFsyncDuringRewrite = true
            default: settings.hasAppendOnlyFile = false
            }
        }
        let restarts: Bool = random.pick([true, true, false])
        return { [unowned self] in
            if restarts {
                reboot(node, keeping: syncedData(of: node))
            } else if node.isUp {
                node.server.restoreSettings()
            }
        }
    }

    private func reconfigure(_ node: SimulatedNode) -> () -> Void {
        { [unowned self] in
            let memory: SimulatedServer.Memory = syncedData(of: node)
            node.server.settings.fsyncPolicy = node.server.settings.isDurable ? "everysec" : "always"
            reboot(node, keeping: memory)
        }
    }

    private func copyFiles(of node: SimulatedNode) -> () -> Void {
        let copy: SimulatedServer.Snapshot = node.server.snapshot()
        return { [unowned self] in
            let exposed: [Waiver] = waivers(forLocksOn: node)
            reboot(node, keeping: .snapshot(copy))
            guard node.server.settings.isDurable, record(of: node)?.isDurable == true else { return }
            judge.waive(exposed, because: "an old copy of durable files")
            judge.struck(.counterLoss, scenario: scenario)
        }
    }

    private func skipTransactions(of node: SimulatedNode, resetsStatistics: Bool) -> () -> Void {
        node.server.rewriteAppendOnlyFile()
        return { [unowned self] in
            guard let file = node.server.fileWithoutTransactions else { return }
            let isRewriteSeen: Bool = record(of: node)?.replayProbe == .logged(rewriteCount: node.server.rewriteCount)
            reboot(node, keeping: .snapshot(file.content))
            // Before a client has seen the rewrite, the statistics are the only evidence.
            if !resetsStatistics || !isRewriteSeen { node.server.skippedWriteCount = file.skippedCount }
        }
    }

    private func attachReplica(to node: SimulatedNode, lag: Int64) -> () -> Void {
        node.server.hasReplicas = true
        var copy: SimulatedServer.Snapshot = node.server.snapshot()
        world.schedule(after: lag) { copy = node.server.snapshot() }
        return { [unowned self] in
            reboot(node, keeping: .snapshot(copy))
            // A replica with the same path is detected only if it copied the record after a client had seen it.
            if record(of: node)?.isDurable == true { node.server.settings.directory += "/replica" }
        }
    }

    private func demote(_ node: SimulatedNode, _ state: OperatorState, _ random: inout SeededRandom) -> () -> Void {
        // The new primary is either empty or unreachable.
        if random.pick([true, false]), mayEmpty(node, state) {
            node.server.flushAll()
            waiveFencesIfMajorityLacksThem(state)
        }
        node.server.becomeReplica()
        return { node.server.promote() }
    }

    private func replace(_ node: SimulatedNode, _ state: OperatorState, _ random: inout SeededRandom) -> () -> Void {
        guard mayEmpty(node, state) else { return {} }
        reboot(node, keeping: .nothing)
        guard state.current.nodes.count > 1, random.pick([true, false]) else { return {} }
        runCommand(Deployment(nodes: [node.number], maximumTTL: .second), state, &random) { client in
            try await client.redlock.tryAcquire("smoke test", options: LockOptions(ttl: .seconds(1)))?.release()
        }
        return { [unowned self] in if state.isSettled { deleteStrayRecord(of: node, state) } }
    }

    // MARK: The documented procedure, and its limits

    func record(of node: SimulatedNode) -> NodeRecord? { node.server.record.flatMap(NodeRecord.init(text:)) }

    func isEnrolled(_ node: SimulatedNode, in deployment: Deployment) -> Bool {
        record(of: node).map { !$0.isRetired && $0.hasTokenBuckets && $0.members == deployment.nodes.map { "n\($0)" } }
            ?? false
    }

    private func deleteStrayRecord(of node: SimulatedNode, _ state: OperatorState) {
        if state.current.nodes.contains(node.number), !isEnrolled(node, in: state.current) {
            node.server.delete("redlock:node")
        }
    }

    /// One server at a time, and not during a change of the set.
    private func mayEmpty(_ node: SimulatedNode, _ state: OperatorState) -> Bool {
        state.isSettled && state.runningCommandCount == 0
            && state.current.nodes.allSatisfy { isEnrolled(nodes[$0], in: state.current) }
    }

    func restarted(_ node: SimulatedNode, formerRecord: String?) {
        guard let state = operatorState else { return }
        state.restartCount += 1
        waiveFencesIfMajorityLacksThem(state)
        guard scenario.topology == nil, !state.isSettled, node.server.record != formerRecord else { return }
        // Clients get the new list within 30 s and two TTLs, and their last leases end after a third.
        let end: Int64 = world.now + 30 * .second + 3 * scenario.maximumTTL
        judge.waive(
            [Waiver(name: nil, period: world.now...end)],
            because: "a record was lost while clients had different lists"
        )
        judge.waiveTokenOrder("the same")
    }

    func waiveFencesIfMajorityLacksThem(_ state: OperatorState) {
        let now: Int64 = (Self.beginning + world.now) / 1_000 + scenario.distanceOfSeeds
        for resource in resources {
            let lackingCount: Int = state.current.nodes.count { node in
                max(now, nodes[node].server.tokenBound(of: resource) + scenario.distanceOfSeeds)
                    < judge.highestToken(of: resource)
            }
            if lackingCount > state.current.nodes.count / 2 { judge.waiveTokenOrder("a majority lacks a raised fence") }
        }
    }
}
