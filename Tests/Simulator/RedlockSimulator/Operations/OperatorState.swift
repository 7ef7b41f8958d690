// SPDX-License-Identifier: Apache-2.0

import RedlockSimulation

/// The configuration that a client process is started with.
struct Deployment: Hashable, Sendable {
    var nodes: [Int]
    var maximumTTL: Int64
}

/// What the operator of a simulated set knows.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class OperatorState: @unchecked Sendable {
    /// Servers beyond the first list, which updates can add.
    static let spareCount: Int = 2

    /// What new client processes get.
    var current: Deployment
    /// The target of an update that has not succeeded yet.
    var pending: Deployment?
    /// What the process of each member was started with.
    var deployed: [Int: Deployment] = [:]
    var runningCommandCount: Int = 0
    var restartCount: Int = 0
    /// The owner tokens that were released by force.
    var forcedOwners: Set<String> = []
    /// Until when the operator leaves each server alone.
    var busyUntil: [Int: Int64] = [:]
    /// The members after the online change that is in progress.
    var futureMembers: [Int]?
    /// By node, a former primary that can take over again.
    var demoted: [Int: SimulatedServer] = [:]
    /// By node, a shard that the slot can return to.
    var vacated: [Int: SimulatedServer] = [:]

    init(_ scenario: Scenario) {
        current = Deployment(nodes: Array(0..<scenario.nodeCount), maximumTTL: scenario.maximumTTL)
        for member in 0..<scenario.clientCount { deployed[member] = current }
    }

    /// Whether the records and all clients have the same configuration.
    var isSettled: Bool { pending == nil && deployed.values.allSatisfy { $0 == current } }

    func deployment(ofMember number: Int?) -> Deployment { number.flatMap { deployed[$0] } ?? current }
}
