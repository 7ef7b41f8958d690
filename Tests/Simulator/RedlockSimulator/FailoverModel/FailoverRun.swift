// SPDX-License-Identifier: Apache-2.0

import MutationSwitch

/// How much may happen in one exploration of a replicated node.
struct FailoverBounds: Hashable {
    /// Those beyond the primary and its replicas start empty.
    var servers: Int = 3
    var replicas: Int = 2
    var isAcknowledged: Bool = false
    /// For how long a replaced primary stays writable; the records allow for two ticks, and nil is for ever.
    var forkTicks: Int? = 2
    /// Clients reach the primary through one address, and query no other server.
    var isBehindOneAddress: Bool = false
    /// With fewer than four, only a proof lets a new primary grant the lock.
    var ticks: Int = 0
    var votes: Int = 1
    var promotions: Int = 1
    var follows: Int = 2
    /// Whether a server may follow a replica.
    var hasChains: Bool = false
    var restarts: Int = 0
    var disconnections: Int = 0
    var fills: Int = 0
    var slotMoves: Int = 0
    var pauses: Int = 0
    var staleViews: Int = 0
    var hasUnreachablePeers: Bool = false
    /// The server whose clock is one tick ahead.
    var fastServer: Int?

    /// The same with acknowledged votes, and with old primaries that never stop.
    var acknowledged: FailoverBounds {
        var bounds = self
        (bounds.isAcknowledged, bounds.forkTicks) = (true, nil)
        return bounds
    }
}

/// One exploration of `FailoverModel`.
struct FailoverRun {
    let name: String
    let bounds: FailoverBounds
    var mutant: PlantedBug?
    var isControl: Bool = false

    var expectsViolation: Bool { mutant != nil || isControl }

    func explore(limits: ExplorerLimits = ExplorerLimits()) -> StateSearch<FailoverModel> {
        StateSearch(from: FailoverModel(bounds), mutant: mutant, limits: limits)
    }

    private static let switchover = FailoverBounds(hasUnreachablePeers: true)
    private static let silentPrimary = FailoverBounds(
        servers: 2,
        replicas: 1,
        ticks: 4,
        follows: 0,
        hasUnreachablePeers: true
    )
    private static let chains = FailoverBounds(servers: 2, replicas: 1, follows: 2, hasChains: true)
    private static let restart = FailoverBounds(restarts: 1)
    private static let clock = FailoverBounds(servers: 2, replicas: 1, ticks: 2, follows: 1, fastServer: 1)
    private static let slot = FailoverBounds(replicas: 1, ticks: 4, promotions: 0, follows: 0, slotMoves: 1)
    private static let onlyReplica = FailoverBounds(servers: 2, replicas: 1, ticks: 3, follows: 1).acknowledged
    private static let onlyReplicaTwice = FailoverBounds(servers: 2, replicas: 1, ticks: 2, promotions: 2).acknowledged
    private static let oneAddress = FailoverBounds(
        servers: 2,
        replicas: 1,
        isBehindOneAddress: true,
        ticks: 3,
        follows: 1
    ).acknowledged
    private static let fourServers = FailoverBounds(servers: 4, replicas: 3, ticks: 2).acknowledged
    private static let quarantine = FailoverBounds(ticks: 4).acknowledged
    private static let droppedReplica = FailoverBounds(follows: 1, disconnections: 1).acknowledged
    private static let twoPromotions = FailoverBounds(ticks: 4, promotions: 2, follows: 1)
    private static let twoSwitchovers = FailoverBounds(servers: 2, replicas: 1, promotions: 2, follows: 2)
    private static let crash = FailoverBounds(follows: 1).acknowledged
    private static let failback = FailoverBounds(follows: 3).acknowledged
    private static let newReplica = FailoverBounds(servers: 4).acknowledged
    private static let restartedWitness = FailoverBounds(restarts: 1).acknowledged

    /// One run of each kind, and controls.
    static let quick: [FailoverRun] = [
        FailoverRun(name: "a switchover", bounds: switchover),
        FailoverRun(name: "a primary that is demoted first", bounds: chains),
        FailoverRun(name: "an unreachable old primary", bounds: silentPrimary),
        FailoverRun(name: "a successor whose clock is ahead", bounds: clock),
        FailoverRun(
            name: "an old primary that never stops",
            bounds: FailoverBounds(servers: 2, replicas: 1, forkTicks: nil, ticks: 4, follows: 0),
            isControl: true
        ),
        FailoverRun(name: "acknowledged votes", bounds: crash),
        FailoverRun(name: "acknowledged, one replica", bounds: onlyReplica),
        FailoverRun(name: "acknowledged, one replica behind one address", bounds: oneAddress),
    ]

    static let large: [FailoverRun] = [
        FailoverRun(name: "a restart from a snapshot", bounds: restart),
        FailoverRun(name: "a moved slot", bounds: slot),
        FailoverRun(name: "two promotions", bounds: twoPromotions),
        FailoverRun(name: "a switchover and back", bounds: twoSwitchovers),
        FailoverRun(name: "a pause, a stale client", bounds: FailoverBounds(pauses: 1, staleViews: 1)),
        FailoverRun(
            name: "two switchovers, a pause",
            bounds: FailoverBounds(servers: 2, replicas: 1, promotions: 2, pauses: 1)
        ),
        FailoverRun(name: "acknowledged, unreachable peers", bounds: switchover.acknowledged),
        FailoverRun(name: "acknowledged, a failback", bounds: failback),
        FailoverRun(name: "acknowledged, the quarantine", bounds: quarantine),
        FailoverRun(name: "acknowledged, a stale client", bounds: FailoverBounds(staleViews: 1).acknowledged),
        FailoverRun(name: "acknowledged, two promotions", bounds: FailoverBounds(promotions: 2).acknowledged),
        FailoverRun(name: "acknowledged, a restart", bounds: restartedWitness),
        FailoverRun(name: "acknowledged, full backlogs", bounds: FailoverBounds(fills: 1).acknowledged),
        FailoverRun(name: "acknowledged, a new replica", bounds: newReplica),
        FailoverRun(
            name: "acknowledged, a lost replica, a pause",
            bounds: FailoverBounds(disconnections: 1, pauses: 1).acknowledged
        ),
        FailoverRun(name: "acknowledged, chains", bounds: FailoverBounds(hasChains: true).acknowledged),
        FailoverRun(name: "acknowledged, a fast clock", bounds: FailoverBounds(ticks: 2, fastServer: 1).acknowledged),
        FailoverRun(name: "acknowledged, four servers", bounds: fourServers),
        FailoverRun(name: "acknowledged, a dropped replica", bounds: droppedReplica),
        FailoverRun(name: "acknowledged, one replica, there and back", bounds: onlyReplicaTwice),
        FailoverRun(
            name: "acknowledged, one replica, a restart, a stale client",
            bounds: FailoverBounds(servers: 2, replicas: 1, ticks: 2, restarts: 1, staleViews: 1).acknowledged
        ),
        FailoverRun(
            name: "acknowledged, one address, there and back",
            bounds: FailoverBounds(servers: 2, replicas: 1, isBehindOneAddress: true, ticks: 3, promotions: 2)
                .acknowledged
        ),
        FailoverRun(
            name: "acknowledged, one address, two replicas, a failback",
            bounds: FailoverBounds(isBehindOneAddress: true, ticks: 2, follows: 3).acknowledged
        ),
    ]

    /// The shortcuts that are unsafe, each within the bounds of a run that passes without it.
    static let mutated: [FailoverRun] = [
        (PlantedBug.formerHistoryTrusted, switchover), (.fullResynchronizationTrusted, switchover),
        (.anyFollowerTakenForOldPrimary, restart), (.restartedBacklogTrusted, chains), (.successorClockIgnored, clock),
        (.movedSlotTrusted, slot), (.unreachablePrimaryFenced, silentPrimary), (.otherReplicasIgnored, twoPromotions),
        (.earlierQuarantineDropped, twoSwitchovers),
        (.anyReplicaVotesAlone, quarantine), (.aloneAfterSynchronization, onlyReplicaTwice),
        (.minorityAcknowledges, fourServers), (.allWitnessesProveSuccessor, droppedReplica),
        (.oneWitnessSuffices, crash), (.witnessProcessIgnored, restartedWitness),
        (.noReplicaAwaited, crash), (.acknowledgementSkipped, crash),
        (.returningWitnessTrusted, failback), (.newWitnessCountedAtOnce, newReplica),
    ].map { FailoverRun(name: $0.rawValue, bounds: $1, mutant: $0) }
}
