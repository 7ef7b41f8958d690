// SPDX-License-Identifier: Apache-2.0

import LockCore
import MutationSwitch
import Redlock
import RedlockSimulation

/// A mistake in the client or in the scripts, and the kind of world that it shows in.
struct Mutant: Sendable {
    enum Mistake: Sendable {
        /// None: only the world is special.
        case nothing
        case client(PlantedBug)
        case script(ScriptDefect)
    }

    let mistake: Mistake
    var faults: Set<FaultKind> = Set(FaultKind.allCases)
    /// What is special about the worlds.
    var adjust: @Sendable (inout Scenario) -> Void = { _ in }

    /// Whether its worlds are those of elections.
    private(set) var isInElections = false
    /// What clients do in its worlds.
    private(set) var useCase = Scenario.UseCase.locks

    var name: String {
        let name =
            switch mistake {
            case .nothing: "nothing"
            case .client(let bug): bug.rawValue
            case .script(let defect): defect.name
            }
        return isInElections ? "\(name) in elections" : name
    }

    /// The scenario of a seed, without the mistake.
    func honestScenario(seed: UInt64) -> Scenario {
        var scenario = Scenario(seed: seed, allowed: faults, useCase: useCase)
        adjust(&scenario)
        return scenario
    }

    /// The scenario of a seed, with the mistake in its servers if it is one of scripts.
    func scenario(seed: UInt64) -> Scenario {
        var scenario = honestScenario(seed: seed)
        if case .script(let defect) = mistake { scenario.scriptDefect = defect }
        return scenario
    }

    /// Whether it changes shipped code, and not only the simulator.
    var isOfProduct: Bool { if case .client(.connectionKeptAfterTimeout) = mistake { false } else { true } }

    /// Whether this build has it; mutants of Swift code need the mutated copy.
    var isAvailable: Bool { if case .client = mistake { isMutatedCopy } else { true } }

    /// Plants the mistake of a client, or takes it out again; the scripts have theirs from the scenario.
    func plant(_ isPlanted: Bool) {
        if case .client(let bug) = mistake { plantedBug = isPlanted ? bug : nil }
    }

    /// How many worlds it takes to find it, and what was found; nil if it was not.
    func find(within seeds: UInt64) -> (worlds: UInt64, seed: UInt64, violation: Violation)? {
        plant(true)
        defer { plant(false) }
        let first = Self.firstSeeds[name] ?? 0
        return Campaign(seeds: first..<first + seeds) { scenario(seed: $0) }.firstViolation()
    }

    /// Whether the world of a seed is silent without the mistake, so that what was found there is the mistake's own.
    func isSilentWithoutIt(seed: UInt64) -> Bool {
        Campaign(seeds: seed..<seed + 1, makeScenario: honestScenario).firstViolation() == nil
    }
}

extension Mutant {
    private static let network: Set<FaultKind> = [.stall, .slowness, .nodeStop]

    /// All mistakes, but for four in scripts that break no promise.
    ///
    /// A record that is overwritten by another is as good. A node that lost its counter and was repaired without it
    /// begins with the time of day. A raise that does not ask whether the lock is held raises a counter too far at
    /// worst. A waiter that is not woken looks for itself. That they differ from the real scripts shows in the
    /// comparison with a real server.
    static let all: [Mutant] =
        clients + scripts + elections + schedules + sessions + stock + pool + sagas + bursts + operations + topologies
        + maintenance

    private static let maintenance: [Mutant] = [
        mistake(of: .maintenance, .repairAtNextRenewal), mistake(of: .maintenance, .fixedReconnectBackoff),
    ]

    private static let topologies: [Mutant] = [
        mistake(of: .topologies, .forkNotAwaited, [.failover]),
        mistake(of: .topologies, .extendedDuringFork, [.failover]) { scenario in
            scenario.contend()
            scenario.script([(.failover, 1)], end: 3)
            scenario.topology?.bound = 3 * .second
        },
        mistake(of: .topologies, .swapOverlooked, [.failover]) { scenario in
            scenario.contend()
            scenario.script([(.failover, 1)], end: 4)
        },
        mistake(of: .topologies, .formerHistoryTrusted, [.switchover]),
        mistake(of: .topologies, .acknowledgementSkipped, [.switchover, .replicaFault]),
        mistake(of: .topologies, .evictionNotChecked, [.eviction]),
        mistake(of: .topologies, .oldPrimaryKept, [.slotMigration]),
        mistake(of: .topologies, .futureMembersIgnored, [.onlineChange, .stall]),
        mistake(of: .topologies, .currentMembersIgnored, [.onlineChange, .stall]),
        mistake(of: .topologies, .oldLeasesNotOutlasted, [.onlineChange]),
        mistake(of: .topologies, .recordIDKeptAtChange, [.onlineChange, .processStop]) { scenario in
            scenario.contend()
            scenario.script([(.onlineChange, 1), (.processStop, 3), (.onlineChange, 3)], end: 22)
            scenario.longestRest = .second
        },
        mistake(of: .topologies, .fencesNotCopied, [.onlineChange, .fence]) { scenario in
            scenario.script([(.onlineChange, 1), (.fence, 2)], end: 3)
            scenario.judgesLiveness = true
        },
    ]

    /// The guards against operator actions, and against servers that hide their state.
    private static let operations: [Mutant] = [
        mistake(of: .operations, .staleDurabilityTrusted, [.configSet]),
        mistake(of: .operations, .durabilityNotProbed, [.configSet]),
        mistake(of: .operations, .copiedRecordTrusted, [.replicaRestart]),
        mistake(of: .operations, .skippedWritesOverlooked, [.skippedReplay]),
        mistake(of: .operations, .claimOutsideTransaction, [.skippedReplay]),
        mistake(of: .operations, .quarantineShortened, [.update]) { scenario in
            // Long leases on one server, and updates in quick succession whose rollout is slow.
            scenario.setNodes(1, quorum: 1)
            (scenario.maximumTTL, scenario.faultsEnd) = (120 * .second, 150 * .second)
            scenario.faults = scenario.faults.enumerated().map { index, fault in
                PlannedFault(
                    kind: .update,
                    time: Int64(60 + index) * .second,
                    duration: 100 * .second,
                    chance: fault.chance
                )
            }
        },
        mistake(of: .operations, .raisedFenceForgotten, [.fence, .update, .replacement]),
        mistake(of: .operations, .staleBucketsTrusted, [.fence, .olderFiles]) { $0.setNodes(1, quorum: 1) },
        mistake(of: .operations, .countersNotConverted, [.stall]) { $0.needsBuckets = true },
        mistake(of: .operations, .olderFormatAdmitted, [.stall]) { $0.needsBuckets = true },
        mistake(of: .operations, .oldListNotRetired, [.update]) { $0.setNodes(5, quorum: 3) },
        mistake(of: .locks, .hiddenEvictionTrusted, [.eviction]) { scenario in
            (scenario.setup, scenario.hidesEviction, scenario.longestRest) = (.evicting, true, scenario.maximumTTL)
            (scenario.claimsExclusionAlways, scenario.judgesLiveness) = (true, false)
        },
        mistake(of: .locks, .persistedMarkerTrusted, [.restart]) { scenario in
            (scenario.setup, scenario.serverVersion) = (.withoutInformation, "6.2.14")
            (scenario.isDurable, scenario.judgesLiveness) = (false, false)
        },
    ]

    /// Mistakes that show in elections as well: two terms at a time, numbers out of order, a loss that the leader is
    /// not told of, and an election without a winner.
    private static let elections = [
        PlantedBug.quorumOneTooSmall, .tokenOfFirstAnswer, .lossNotTold, .neverLooksForItself,
    ]
    .map { bug in
        var mutant = clients.first { $0.name == bug.rawValue } ?? Mutant(mistake: .client(bug))
        mutant.isInElections = true
        mutant.adjust = { scenario in
            scenario.holdsElection = true
            scenario.judgesLiveness = true
        }
        return mutant
    }

    /// Mistakes in the decisions about scheduled tasks, and in what workers do about them.
    private static let schedules = [
        mistake(of: .scheduledTasks, .cursorLeftBehind),
        mistake(of: .scheduledTasks, .timesToldByInstant),
        mistake(of: .scheduledTasks, .dueByHostClock, [.wallClock]),
        mistake(of: .scheduledTasks, .endOfFormerWorkerTaken, [.processStop]),
        mistake(of: .scheduledTasks, .claimedTimesLeftOut),
        mistake(of: .scheduledTasks, .olderGrantClaims, [.crash, .ledgerLoss]),
        mistake(of: .scheduledTasks, .outdatedCodeClaims),
        mistake(of: .scheduledTasks, .liveRunPurged, []),
    ]

    /// Mistakes in what becomes of sessions.
    private static let sessions = [
        mistake(of: .sessions, .tokenAdmittedWithChanges, [.processStop, .ledgerLoss]) { $0.hasOnlyPayments = true },
        mistake(of: .sessions, .endedSessionWrittenAnew),
        mistake(of: .sessions, .signInForwarded, []),
        mistake(of: .sessions, .sessionVersionIgnored, []),
        mistake(of: .sessions, .unansweredChangeRepeated, [.ledgerLoss]),
        mistake(of: .sessions, .signInUnderWaySpared, []),
    ]

    /// Mistakes in what becomes of the stock of a shop.
    private static let stock = [
        mistake(of: .stock, .stockCheckedBefore, []),
        mistake(of: .stock, .linesCheckedAlone, []),
        mistake(of: .stock, .expiredHoldSold, []),
        mistake(of: .stock, .countWrittenOverSales, []),
        mistake(of: .stock, .deliveryCountedTwice, [.ledgerLoss]),
        mistake(of: .stock, .expiredUnitsStranded, []),
        mistake(of: .stock, .forgottenKeyTaken, [.ledgerLoss]),
    ]

    /// Mistakes of coordinators and barriers.
    private static let sagas = [
        mistake(of: .sagas, .noBarrier, [.ledgerLoss]),
        mistake(of: .sagas, .barrierIgnoresToken, [.crash, .ledgerLoss]),
        mistake(of: .sagas, .logIgnoresToken, [.crash, .ledgerLoss]),
        mistake(of: .sagas, .noStageBeyond, [.crash]),
        mistake(of: .sagas, .cancelledAtPivot, []),
        mistake(of: .sagas, .interventionOverwritten, []),
        mistake(of: .sagas, .deadlineEndsWait, [.crash]),
        mistake(of: .sagas, .answerNotRecovered, [.crash, .ledgerLoss]),
        mistake(of: .sagas, .answerNotStored, [.ledgerLoss]),
        mistake(of: .sagas, .refusalNotStored, []),
        mistake(of: .sagas, .decisionNotLoggedFirst, [.crash]),
        mistake(of: .sagas, .purgeWithoutEpoch, []),
        mistake(of: .sagas, .replayByCode, [.crash]),
    ]

    /// Mistakes in what becomes of the units of a pool.
    private static let pool = [
        mistake(of: .pool, .cleanMarkWithoutToken, [.processStop]),
        mistake(of: .pool, .unitShownBeforeMark, [.crash]),
        mistake(of: .pool, .unbegunClaimKept, [.crash, .ledgerLoss]),
        mistake(of: .pool, .unitsNeverKept, []),
        mistake(of: .pool, .unitsKeptInVain, [.crash]),
        mistake(of: .pool, .restoreJudgedByVersion, [.ledgerLoss]),
        mistake(of: .pool, .unitsKeptForSeveral, []),
        mistake(of: .pool, .cleanedAfterRelease, []),
        mistake(of: .pool, .unavailableUnitsGiven, [.crash]),
        mistake(of: .pool, .deadWaiterKept, [.crash]),
    ]

    /// Mistakes that show where clients ask for a lock at the same moment.
    private static let bursts = [mistake(of: .bursts, .lostPlaceCountedOn), keptLockTellsNoWaiter]

    private static let keptLockTellsNoWaiter: Mutant = {
        var mutant = Mutant(mistake: .script(.keptLockTellsNoWaiter))
        mutant.useCase = .bursts
        return mutant
    }()

    private static func mistake(
        of useCase: Scenario.UseCase,
        _ bug: PlantedBug,
        _ faults: Set<FaultKind> = Set(FaultKind.allCases),
        adjust: @escaping @Sendable (inout Scenario) -> Void = { _ in }
    ) -> Mutant {
        var mutant = Mutant(mistake: .client(bug), faults: faults, adjust: adjust)
        mutant.useCase = useCase
        return mutant
    }

    /// The one with a mistake of the client.
    static func of(_ bug: PlantedBug) -> Mutant {
        named(bug.rawValue)
    }

    /// The one of that name.
    static func named(_ name: String) -> Mutant {
        guard let mutant = all.first(where: { $0.name == name }) else {
            preconditionFailure("no mutant is named \(name)")
        }
        return mutant
    }

    private static let clients: [Mutant] = [
        Mutant(mistake: .client(.quorumOneTooSmall)),
        Mutant(mistake: .client(.driftForgotten), faults: network) {
            $0.drift = .strict; $0.clockRate = 72_500
        },
        Mutant(mistake: .client(.validityFromDecision), faults: [.processStop]) {
            $0.repeats([.processStop], everyMilliseconds: 100, forMilliseconds: 90)
        },
        Mutant(mistake: .client(.extensionFromAnswer), faults: [.slowness]) { $0.isSlowNowAndThen() },
        Mutant(mistake: .client(.lateGrantReturned), faults: [.processStop]) {
            $0.repeats([.processStop], everyMilliseconds: 400, forMilliseconds: 600)
        },
        Mutant(mistake: .client(.missingKeyCountsAsExtended), faults: [.flush, .restart, .nodeStop]),
        Mutant(mistake: .client(.tokenUnconfirmed)) { $0.needsBuckets = true },
        Mutant(mistake: .client(.tokenOfFirstAnswer)) { $0.needsBuckets = true },
        Mutant(mistake: .client(.jointRoundSkipsRaise)) { $0.needsBuckets = true },
        Mutant(mistake: .client(.parkedGrantNotReleased), faults: [.cancellation]) { $0.isCrowded() },
        Mutant(mistake: .client(.proposedByWallClock), faults: [.wallClock, .counterLoss]) { scenario in
            scenario.setNodes(1, quorum: 1)
            (scenario.resourceCount, scenario.longestRest) = (1, scenario.nodeTimeout)
            scenario.maximumTTL = scenario.nodeTimeout * 200
        },
        Mutant(mistake: .client(.tokenReusedAtHandOver)) { $0.isCrowded() },
        Mutant(mistake: .client(.handedOverBeyondBlock)) { scenario in
            scenario.isCrowded()
            scenario.needsBuckets = true
        },
        Mutant(mistake: .client(.handedOverTooLate)) { $0.isCrowded() },
        Mutant(mistake: .client(.releasedAtHandOver)) { $0.isCrowded() },
        Mutant(mistake: .client(.neverLooksForItself), faults: network.union([.crash])) { scenario in
            scenario.isCrowded()
            scenario.judgesLiveness = true
        },
        Mutant(mistake: .client(.holderForgetsWaiters), faults: network) { scenario in
            scenario.isCrowded()
            scenario.judgesLiveness = true
        },
        Mutant(mistake: .client(.batchAnswersReversed)) { $0.hasTasksInStep() },
        Mutant(mistake: .client(.sharerCountedTwice)) { $0.isForSharers() },
        Mutant(mistake: .client(.slotsCountedTogether)) { $0.isForSlots() },
        Mutant(mistake: .client(.quarantineSkipped), faults: [.restart, .flush]) { $0.isDurable = false },
        Mutant(mistake: .client(.restartOverlooked), faults: [.restart]) { $0.isDurable = false },
        Mutant(mistake: .client(.durabilityAssumed), faults: [.restart]) { $0.isDurable = false },
        Mutant(mistake: .client(.evictionOverlooked), faults: [.eviction]) { scenario in
            scenario.longestRest = scenario.maximumTTL
            scenario.setup = .evicting
            scenario.claimsExclusionAlways = true
            scenario.judgesLiveness = false
        },
        Mutant(mistake: .client(.failoverOverlooked), faults: [.promotion]),
        Mutant(mistake: .client(.twinOverlooked), faults: [.eviction]) { scenario in
            scenario.setNodes(3, quorum: 2)
            scenario.setup = .listedTwice
            scenario.longestRest = scenario.maximumTTL
            scenario.claimsExclusionAlways = true
            scenario.judgesLiveness = false
        },
        // Nothing that could keep a client from the node that both lists have.
        Mutant(mistake: .client(.membershipIgnored), faults: [.wallClock]) { scenario in
            scenario.setNodes(3, quorum: 2)
            scenario.setup = .otherMembers
            scenario.judgesLiveness = false
        },
        Mutant(mistake: .client(.maximumTTLIgnored), faults: [.restart]) { scenario in
            scenario.repeats([.restart], everyMilliseconds: 3_500, forMilliseconds: 10)
            scenario.isDurable = false
            scenario.setup = .longerTTL
            scenario.judgesLiveness = false
        },
        Mutant(mistake: .client(.clocksNotCompared), faults: [.clockJump]) { $0.setNodes(3, quorum: 2) },
        Mutant(mistake: .client(.votesNotVerified), faults: [.clockJump]),
        Mutant(mistake: .client(.jumpForgiven), faults: [.clockJump]) { $0.jumpsAndReturns() },
        Mutant(mistake: .client(.ownerTokenReused), faults: network),
        Mutant(mistake: .client(.givenUpCallNotReleased), faults: [.cancellation]),
        Mutant(mistake: .client(.lateVoteNotTakenBack), faults: [.slowness]) { scenario in
            scenario.delays = scenario.nodeTimeout / 20...scenario.nodeTimeout / 10
            scenario.endsWith(.slowness)
        },
        Mutant(mistake: .client(.errorCountsAsRefused), faults: [.scriptError]) { $0.endsWith(.scriptError) },
        Mutant(mistake: .client(.renewedAfterRelease)),
        Mutant(mistake: .client(.lossNotTold), faults: network),
        Mutant(mistake: .client(.sleepOverlooked), faults: [.machineSleep]),
        Mutant(mistake: .client(.neverRenewed), faults: [.wallClock]),
        Mutant(mistake: .client(.releaseNotRetried), faults: [.stall]) { $0.endsWith(.stall) },
        Mutant(mistake: .client(.sentAgainBehindRelease), faults: [.scriptFlush]) { $0.endsWith(.scriptFlush) },
        Mutant(mistake: .client(.repairNotReleased), faults: network.union([.restart])),
        Mutant(mistake: .client(.minimumHoldForgotten)) { scenario in
            scenario.isCrowded()
            scenario.minimumHoldPerMille = 500
        },
        Mutant(mistake: .client(.connectionKeptAfterTimeout), faults: network),
    ]

    private static let scripts: [Mutant] = [
        script(.releaseDeletesForeignKey),
        script(.extendRecreatesMissingKey, [.flush, .restart, .nodeStop]),
        script(.extendShortensLife),
        script(.acquireIgnoresRecord, [.flush]),
        script(.acquireIgnoresBucket) { $0.needsBuckets = true },
        script(.batchIgnoresBuckets) { scenario in
            scenario.hasTasksInStep()
            scenario.needsBuckets = true
        },
        script(.acquireIgnoresLostBuckets, [.counterLoss]) { $0.needsBuckets = true },
        script(.acquireAnswersCounterWithoutRaising) { $0.needsBuckets = true },
        script(.acquireIgnoresHeldKey),
        script(.raiseAnswersWithoutRaising, [.stall, .nodeStop]) { $0.needsBuckets = true },
        script(.repairOverwritesForeignKey),
        script(.acquireSetsKeyWithoutTTL),
        script(.batchIgnoresHolders) { $0.hasTasksInStep() },
        script(.batchIgnoresReaders, [.wallClock]) { scenario in
            scenario.hasTasksInStep()
            (scenario.tasksPerClient, scenario.resourceCount, scenario.sharedPerMille) = (8, 16, 300)
        },
        script(.batchReleasesForeignKey) { $0.hasTasksInStep() },
        script(.batchDeletesOneLock, [.wallClock]) { scenario in
            scenario.hasTasksInStep()
            (scenario.tasksPerClient, scenario.resourceCount, scenario.sharedPerMille) = (8, 32, 0)
            scenario.maximumTTL = 60 * .second
        },
        script(.acquireIgnoresReaders) { $0.isForSharers() },
        script(.sharerIgnoresHeldKey) { $0.isForSharers() },
        script(.oneSharerReleasesAll) { $0.isForSharers() },
        script(.slotIgnoresHeldKey) { $0.isForSlots() },
        script(.slotIgnoresAgreement) { $0.isForSlots() },
        script(.acquireSeveralLooksAtFirst) { $0.isForSeveral() },
        script(.acquireSeveralRaisesFirstOnly) { scenario in
            scenario.isForSeveral()
            scenario.needsBuckets = true
        },
        script(.onlyFirstOfSeveralExtended) { $0.isForSeveral() },
        script(.onlyFirstOfSeveralReleased, [.wallClock]) { scenario in
            scenario.isForSeveral()
            scenario.maximumTTL = 60 * .second
        },
    ]

    private static func script(
        _ defect: ScriptDefect,
        _ faults: Set<FaultKind> = Set(FaultKind.allCases),
        adjust: @escaping @Sendable (inout Scenario) -> Void = { _ in }
    ) -> Mutant {
        Mutant(mistake: .script(defect), faults: faults, adjust: adjust)
    }
}
