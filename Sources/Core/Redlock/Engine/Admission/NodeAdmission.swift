// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport
import Synchronization

/// Performs the I/O of `AdmissionStateMachine`: replies and timers become events, and actions become commands.
final class NodeAdmission {
    let context: EngineContext
    let sender: any CommandSending
    var observer: LockEngine?
    /// The admission of the first partition; nil in the first partition itself.
    var root: NodeAdmission?
    /// The state machine, whose clock readings date from the last event; see ``currentMachine``.
    private(set) var machine: AdmissionStateMachine
    /// The queries that each node refused during its last inspection, for the diagnosis.
    private(set) var refusedQueries: [Int: [ServerQuery: Explanation]] = [:]
    private(set) var evictions: EvictionMonitor = EvictionMonitor()
    private var heartbeat: (any LoopTimer)?
    private var clockTimer: (any LoopTimer)?
    private var inspectionTimers: [Int: any LoopTimer] = [:]
    private(set) var isStopped: Bool = false
    /// The replica acknowledgement of the votes that are being delivered, indexed by node.
    var backings: [Backing]
    /// The callbacks that deliver a node's votes once it is confirmed that its URL still leads to the same primary.
    var heldVotes: [Int: [() -> Void]] = [:]

    init(context: EngineContext, sender: any CommandSending) {
        self.context = context
        self.sender = sender
        let client: RedlockConfiguration = context.configuration
        var configuration: AdmissionStateMachine.Configuration = .init(
            nodeNames: context.nodeNames,
            maximumTTLMilliseconds: client.maximumTTL.milliseconds,
            drift: client.drift.clockDrift
        )
        configuration.enforcesAdmission = context.profile.isStandard
        configuration.votesWanted = client.quorum
        configuration.replicatedNodes = NodeSet(
            context.allNodes.filter { context.environment.topology(of: $0) != .direct }
        )
        configuration.sentinelNodes = NodeSet(
            configuration.replicatedNodes.filter { context.environment.topology(of: $0) != .cluster }
        )
        configuration.acknowledgesVotes = client.acknowledgesVotes == true
        configuration.isBestEffort = client.isBestEffort
        configuration.failoverBoundMilliseconds = client.failoverBound?.milliseconds
        configuration.trustsServerUptime = client.trustsServerUptime
        configuration.assumesNoEviction = client.assumesNoEviction
        configuration.failoverTiming = client.failoverTiming
        machine = AdmissionStateMachine(configuration)
        backings = context.nodeNames.map { _ in .unanimous }
    }

    /// The state machine, updated to the current time.
    var currentMachine: AdmissionStateMachine {
        updateEnvironment()
        return machine
    }

    private func updateEnvironment() {
        machine.environment.now = context.now
        machine.environment.wallMicroseconds = context.environment.wallMicroseconds
        machine.environment.isShuttingDown = context.isShuttingDown
        machine.environment.nodeTimeoutNanoseconds = context.nodeTimeoutNanoseconds
        machine.environment.firstPartition = root?.machine.nodes
    }

    /// Passes an event to the state machine, and performs and returns the resulting actions.
    ///
    /// Any action may cause a nested event.
    @discardableResult
    func handle(_ event: AdmissionEvent) -> [AdmissionAction] {
        updateEnvironment()
        let actions: [AdmissionAction] = machine.handle(event) { context.environment.randomBits() }
        context.quorum = machine.quorum
        context.canGrant.store(machine.quorum.isReached(by: machine.votes.granting), ordering: .relaxed)
        context.canExtend.store(machine.quorum.isReached(by: machine.votes.extending), ordering: .relaxed)
        for action in actions { perform(action) }
        return actions
    }

    private func perform(_ action: AdmissionAction) {
        switch action {
        case .inspect(let node):
            let isCombined: Bool = acceptsSeveralSettings(node)
            query(node, (isCombined ? NodeInspection.combinedCommands : NodeInspection.commands)(context.profile)) {
                self.event(of: node, inspection: isCombined ? NodeInspection.expandReplies($0) : $0)
            }
        case .probeMarker(let node, let digest):
            let key: String = context.profile.recordKey
            let marker: [[String]] = digest.map { [["EVALSHA", $0, "1", key]] } ?? []
            query(node, [NodeInspection.versionCommand(key: key)] + marker) {
                .markerProbed(
                    node,
                    persistsScripts: NodeInspection.persistsScripts($0[0]),
                    hasMarker: NodeInspection.hasMarker($0)
                )
            }
        case .inspectLater(let node, let delay):
            guard !isStopped else { return }
            let timer: any LoopTimer = context.schedule(inNanoseconds: delay) { [self] in
                if !isStopped { inspect(node) }
            }
            inspectionTimers.updateValue(timer, forKey: node)?.cancel()
        case .inspectPeer(let query):
            context.inspect(peer: query.address, of: query.node, marker: query.marker) { [self] result in
                if !isStopped { handle(.peerInspected(query, try? result.get())) }
            }
        case .inspectActivity(let node, let awaitedCount): inspectActivity(of: node, awaitedCount: awaitedCount)
        case .confirmRoute(let query): confirmRoute(query)
        case .releaseHeldVotes(let node): for deliver in heldVotes.removeValue(forKey: node) ?? [] { deliver() }
        case .followRoute(let node):
            // An earlier action may have ended the connection already.
            guard machine.hasRouteMoved(node) else { return }
            context.environment.abandonConnection(
                to: node,
                NodeFailure(.notServing, "its URL leads to another primary")
            )
            context.environment.reconnect(to: node, afterNanoseconds: 0)
        case .inspectFirstPartition: root?.reinspectAll()
        case .leaveReplica(let node):
            context.environment.abandonConnection(to: node, NodeFailure(.notServing, "it is a replica"))
        case .write(let write): send(write) { self.handle(.writeEnded($0, $1)) }
        case .readClocks(let nodes): sender.readClocks(of: nodes.intersection(sender.connectedNodes))
        case .setClockTimer(let timeout):
            clockTimer.take()?.cancel()
            guard let timeout else { return }
            let connecting: Int64 = timeout == .connection ? context.configuration.connectTimeout.nanoseconds : 0
            clockTimer = context.schedule(inNanoseconds: connecting + context.nodeTimeoutNanoseconds) { [self] in
                if !isStopped { handle(.clockTimerFired) }
            }
        // The sender discards the affected votes itself, based on the result of `clockRead`.
        case .voidVotes: break
        case .voidLeases: observer?.ownClockFailed()
        case .reportState(let node, let state):
            if state == .admitted { evictions.reset(node) }
            context.reporter.admissionStateChanged(of: node, to: state, reason: reasonWithoutVote(of: node, in: state))
        case .reportClockJump(let node?, let milliseconds):
            context.reporter.clockDeviated(of: node, milliseconds: milliseconds)
        case .reportClockJump(nil, let milliseconds): context.reporter.ownClockDeviated(milliseconds: milliseconds)
        case .notifyWaiters: observer?.votesChanged()
        }
    }

    private func query(_ node: Int, _ commands: [[String]], event: @escaping ([RESPValue]) -> AdmissionEvent) {
        sender.send(commands.map { .plain($0) }, to: node, form: .digest) { result in
            self.handle((try? event(result.get())) ?? .inspectionFailed(node, problem: nil))
        }
    }

    private func event(of node: Int, inspection replies: [RESPValue]) -> AdmissionEvent {
        do {
            let inspection = try NodeInspection(
                replies: replies,
                topology: context.environment.topology(of: node),
                address: context.environment.primaryAddress(of: node)
            )
            refusedQueries[node] = inspection.refusedQueries
            evictions.inspected(
                node,
                inspection.facts,
                maximumTTLNanoseconds: context.configuration.maximumTTL.nanoseconds,
                at: context.now
            )
            return .inspected(node, inspection.report)
        } catch {
            return .inspectionFailed(node, problem: error.message)
        }
    }

    func enableEnrolment() {
        guard context.profile.isStandard, !machine.enrolsNodes else { return }
        root?.enableEnrolment()
        handle(.votesWanted)
    }

    func reinspectAll() {
        for node in context.allNodes { handle(.inspectionWanted(node, discardsPending: true)) }
    }

    func connected(_ node: Int, handshakeReplies: [RESPValue]) {
        handle(.connected(node, lookup: context.environment.lookup(of: node)))
        guard context.profile.isStandard else { return }
        startHeartbeat()
        handle(event(of: node, inspection: handshakeReplies))
        // This first reading is the baseline for detecting clock jumps.
        sender.readClocks(of: [node])
    }

    private func startHeartbeat() {
        guard heartbeat == nil, !isStopped else { return }
        heartbeat = context.schedule(inNanoseconds: AdmissionStateMachine.heartbeatNanoseconds) { [self] in
            heartbeat = nil
            handle(.heartbeat(holdsLeases: observer?.holdsLeases == true))
            if !sender.connectedNodes.isEmpty { startHeartbeat() }
        }
    }

    func stop() {
        // A timer that is already due fires despite its cancellation.
        isStopped = true
        heartbeat.take()?.cancel()
        clockTimer.take()?.cancel()
        heldVotes = [:]
        for timer in exchange(&inspectionTimers, with: [:]).values { timer.cancel() }
    }
}
