// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedlockSimulation

/// The servers of one replicated node, which an operator may promote, restart and make follow each other in any order.
///
/// The holder acquires and extends one lock. While its lease is valid, no client may be able to acquire it on any primary.
/// Clients run `AdmissionStateMachine`; they keep no memory, except a stale client that goes on with what it once saw.
struct FailoverModel: SearchState {
    enum Step {
        case tick
        /// A client inspects a primary, and writes what is due.
        case visit(Int, unreachable: Int?, pauses: Bool)
        case resume
        /// A client inspects a primary, and never does so again.
        case remember(Int)
        case vote(on: Int, isStale: Bool, reaching: [Int])
        case replicate(to: Int)
        case disconnect(Int)
        case promote(Int)
        case follow(Int, primary: Int)
        /// From a snapshot of the first state.
        case restart(Int)
        case fillBacklogs(of: Int)
        /// An early SETSLOT moves the record without the lock.
        case moveSlot
    }

    enum Violation: String { case twoHolders = "two holders" }

    struct Server: Hashable {
        var process: Int
        var replication: ReplicationState
        var recordText: String?
        /// When the holder's key expires, by the clock of its writer.
        var keyEnd: Int?
        var isPrimary: Bool = false
        /// The server whose stream it receives.
        var source: Int?
        /// The tick from which a replaced primary refuses writes.
        var forkEnd: Int?
    }

    struct View: Hashable {
        let server: Int
        let report: NodeReport
        let tick: Int
    }

    struct PausedWrite: Hashable {
        let server: Int
        let write: RecordWrite
    }

    /// The counts in it decrease as they are used.
    var bounds: FailoverBounds
    var tick: Int = 0
    var servers: [Server]
    /// The server that the Sentinels name.
    var latestPrimary: Int = 0
    var leaseEnd: Int?
    var staleView: View?
    var paused: PausedWrite?
    private var snapshot: Server

    init(_ bounds: FailoverBounds) {
        self.bounds = bounds
        servers = (0..<bounds.servers).map { Server(process: $0, replication: ReplicationState(history: "h\($0)")) }
        snapshot = servers[0]
        servers[0].isPrimary = true
        for replica in 1...bounds.replicas { follow(replica, 0) }
        // A ping.
        servers[0].replication.offset += 1
        for replica in 1...bounds.replicas { copy(0, to: replica) }
        enrol()
        for replica in 1...bounds.replicas { copy(0, to: replica) }
        snapshot = servers[1]
    }

    var isWithinBounds: Bool { true }
    private var primaries: [Int] { servers.indices.filter { servers[$0].isPrimary } }

    func replicas(of server: Int) -> [Int] { servers.indices.filter { servers[$0].source == server } }

    /// The sets of replicas that a vote may reach.
    private func receivers(of server: Int) -> [[Int]] {
        (bounds.isAcknowledged ? replicas(of: server) : []).reduce([[]]) { sets, replica in
            sets + sets.map { $0 + [replica] }
        }
    }

    func isWritable(_ server: Int) -> Bool { servers[server].isPrimary && tick < servers[server].forkEnd ?? .max }

    func localTick(of server: Int) -> Int { tick + (server == bounds.fastServer ? 1 : 0) }

    var steps: [Step] {
        var steps: [Step] = (tick < bounds.ticks ? [.tick] : []) + (paused == nil ? [] : [.resume])
        for server in primaries where isWritable(server) {
            let others: [Int?] = bounds.hasUnreachablePeers ? servers.indices.filter { $0 != server } : []
            steps += ([nil] + others).map { .visit(server, unreachable: $0, pauses: false) }
            if bounds.pauses > 0 { steps.append(.visit(server, unreachable: nil, pauses: true)) }
            if bounds.staleViews > 0 { steps.append(.remember(server)) }
            if bounds.fills > 0 { steps.append(.fillBacklogs(of: server)) }
            guard bounds.votes > 0 else { continue }
            for replica in receivers(of: server) {
                steps.append(.vote(on: server, isStale: false, reaching: replica))
                if staleView?.server == server { steps.append(.vote(on: server, isStale: true, reaching: replica)) }
            }
        }
        for (index, server) in servers.enumerated() {
            if let source = server.source {
                if server.replication.offset < servers[source].replication.offset {
                    steps.append(.replicate(to: index))
                }
                if bounds.disconnections > 0 { steps.append(.disconnect(index)) }
            }
            if bounds.promotions > 0, !server.isPrimary { steps.append(.promote(index)) }
            if bounds.restarts > 0 { steps.append(.restart(index)) }
            guard bounds.follows > 0 else { continue }
            // A replica serves others only while its own link is up.
            steps += servers.indices.filter {
                $0 != index && $0 != server.source
                    && (servers[$0].isPrimary || bounds.hasChains && servers[$0].source != nil)
            }.map { .follow(index, primary: $0) }
        }
        return steps + (bounds.slotMoves > 0 ? [.moveSlot] : [])
    }

    mutating func take(_ step: Step) {
        switch step {
        case .tick:
            tick += 1
            if leaseEnd == tick { leaseEnd = nil }
        case .visit(let server, let unreachable, let pauses): visit(server, unreachable: unreachable, pauses: pauses)
        case .resume: if let paused = paused.take() { _ = execute(paused.write, on: paused.server) }
        case .remember(let server):
            bounds.staleViews -= 1
            staleView = view(of: server)
        case .vote(let server, let isStale, let replica):
            var next = self
            guard let view = isStale ? staleView : view(of: server), next.vote(view, isHolder: true, reaching: replica)
            else { return }
            self = next
            bounds.votes -= 1
            leaseEnd = tick + 2
        case .replicate(let replica): if let source = servers[replica].source { copy(source, to: replica) }
        case .disconnect(let replica):
            bounds.disconnections -= 1
            servers[replica].source = nil
        case .promote(let server):
            bounds.promotions -= 1
            promote(server)
        case .follow(let server, let primary):
            bounds.follows -= 1
            follow(server, primary)
        case .restart(let server):
            bounds.restarts -= 1
            disconnectReplicas(of: server)
            if staleView?.server == server { staleView = nil }
            if paused?.server == server { paused = nil }
            servers[server] = Server(
                process: 10 + bounds.restarts,
                replication: snapshot.replication.restarted,
                recordText: snapshot.recordText
            )
        case .fillBacklogs(let primary):
            bounds.fills -= 1
            servers[primary].replication.offset += 1
            for replica in replicas(of: primary) { copy(primary, to: replica) }
            for server in [primary] + replicas(of: primary) { servers[server].replication.trimBacklog() }
        case .moveSlot:
            bounds.slotMoves -= 1
            let target = servers.count - 1
            servers[target].recordText = servers[0].recordText
            (servers[0].forkEnd, servers[target].isPrimary, latestPrimary) = (tick, true, target)
        }
    }

    /// At a calm end, every promotion has occurred, and the last primary grants the lock.
    func check() -> (violation: Violation?, isCalmEnd: Bool) {
        func grants(_ view: View) -> Bool {
            isWritable(view.server)
                && receivers(of: view.server).contains { replica in
                    var next = self
                    return next.vote(view, isHolder: false, reaching: replica)
                }
        }
        guard leaseEnd != nil else {
            return (nil, bounds.promotions + bounds.slotMoves == 0 && grants(view(of: latestPrimary)))
        }
        let views: [View] = primaries.map(view) + (staleView.map { [$0] } ?? [])
        return (views.contains(where: grants) ? .twoHolders : nil, false)
    }

    // MARK: Replication

    mutating func copy(_ source: Int, to replica: Int) {
        let from = servers[source]
        (servers[replica].recordText, servers[replica].keyEnd) = (from.recordText, from.keyEnd)
        servers[replica].replication.offset = from.replication.offset
    }

    private mutating func promote(_ server: Int) {
        for other in primaries { servers[other].forkEnd = servers[other].forkEnd ?? bounds.forkTicks.map { tick + $0 } }
        disconnectReplicas(of: server)
        (servers[server].isPrimary, servers[server].source, servers[server].forkEnd) = (true, nil, nil)
        servers[server].replication.promote(to: "p\(bounds.promotions)")
        latestPrimary = server
    }

    private mutating func follow(_ server: Int, _ primary: Int) {
        var state = servers[server].replication
        state.synchronize(with: &servers[primary].replication)
        if state.history != servers[server].replication.history || state.offset < servers[server].replication.offset {
            disconnectReplicas(of: server)
        }
        (servers[server].replication, servers[server].isPrimary, servers[server].source) = (state, false, primary)
        servers[server].forkEnd = nil
        copy(primary, to: server)
    }

    private mutating func disconnectReplicas(of server: Int) {
        for replica in replicas(of: server) { servers[replica].source = nil }
    }
}
