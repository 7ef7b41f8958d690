// SPDX-License-Identifier: Apache-2.0

import MutationSwitch

/// How much may happen in one exploration of admission.
struct AdmissionBounds: Hashable {
    var members: [Int] = [0]
    var futureMembers: [Int]?
    /// The client that also acts as the operator.
    var changer: AdmissionModel.Role = .rival
    var ticks: Int = 4
    var faultyNodes: [Int] = [0]
    /// Restarts and flushes.
    var losses: Int = 0
    var failovers: Int = 0
    var pauses: Int = 0
    /// The records allow for two ticks of each; more breaks an assumption.
    var leaseTicks: Int = 2
    var forkTicks: Int = 2
    var skipsWait: Bool = false
}

/// One exploration of `AdmissionModel`.
struct AdmissionRun {
    let name: String
    let bounds: AdmissionBounds
    var mutant: PlantedBug?

    var expectsViolation: Bool { mutant != nil || bounds.leaseTicks > 2 || bounds.forkTicks > 2 || bounds.skipsWait }

    func explore(limits: ExplorerLimits = ExplorerLimits()) -> StateSearch<AdmissionModel> {
        StateSearch(from: AdmissionModel(bounds), mutant: mutant, limits: limits)
    }

    private static let loss: AdmissionBounds = .init(losses: 1)
    private static let failover: AdmissionBounds = .init(failovers: 1)
    private static let move: AdmissionBounds = .init(futureMembers: [1])
    private static let moveByHolder: AdmissionBounds = .init(futureMembers: [1], changer: .holder)

    /// One run of each kind, and its control.
    static let quick: [AdmissionRun] = [
        AdmissionRun(name: "a loss", bounds: loss),
        AdmissionRun(name: "a lease above the maximum TTL", bounds: .init(losses: 1, leaseTicks: 3)),
        AdmissionRun(name: "a failover", bounds: failover),
        AdmissionRun(name: "a fork beyond the failover bound", bounds: .init(failovers: 1, forkTicks: 4)),
        AdmissionRun(name: "a move to another server", bounds: move),
        AdmissionRun(name: "a move that the rival misses", bounds: moveByHolder),
        AdmissionRun(name: "a move without the wait", bounds: .init(futureMembers: [1], skipsWait: true)),
    ]

    static let large: [AdmissionRun] = [
        AdmissionRun(name: "two losses, a pause", bounds: .init(losses: 2, pauses: 1)),
        AdmissionRun(name: "two failovers", bounds: .init(failovers: 2)),
        AdmissionRun(name: "a failover, a loss", bounds: .init(losses: 1, failovers: 1)),
        AdmissionRun(name: "a failover, a pause", bounds: .init(ticks: 6, failovers: 1, pauses: 1)),
        AdmissionRun(
            name: "three nodes, a loss, a pause",
            bounds: .init(members: [0, 1, 2], ticks: 3, losses: 1, pauses: 1)
        ),
        AdmissionRun(name: "three nodes, a failover", bounds: .init(members: [0, 1, 2], failovers: 1)),
        AdmissionRun(
            name: "one of three nodes replaced",
            bounds: .init(members: [0, 1, 2], futureMembers: [1, 2, 3])
        ),
        AdmissionRun(
            name: "growth to three nodes, a pause",
            bounds: .init(futureMembers: [0, 1, 2], changer: .holder, pauses: 1)
        ),
        AdmissionRun(
            name: "a move, a loss",
            bounds: .init(futureMembers: [1], changer: .holder, ticks: 5, faultyNodes: [0, 1], losses: 1)
        ),
        AdmissionRun(
            name: "a move, a failover",
            bounds: .init(futureMembers: [1], changer: .holder, ticks: 5, failovers: 1)
        ),
    ]

    /// Mutants of the state machine, each within the bounds of a quick run.
    static let mutated: [AdmissionRun] = [
        (PlantedBug.quarantineSkipped, loss), (.restartOverlooked, loss), (.failoverOverlooked, failover),
        (.forkNotAwaited, failover), (.extendedDuringFork, failover), (.currentMembersIgnored, move),
        (.futureMembersIgnored, move), (.recordIDKeptAtChange, moveByHolder),
    ].map { AdmissionRun(name: $0.rawValue, bounds: $1, mutant: $0) }
}
