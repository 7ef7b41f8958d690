// SPDX-License-Identifier: Apache-2.0

import LockCore

/// Two clients that run `AdmissionStateMachine` against model servers.
///
/// The holder acquires and extends one lock on any quorum. While its lease is valid, the rival must be unable to acquire it.
/// Either client may miss any number of heartbeats. Rounds are atomic here; `Model` interleaves their messages.
struct AdmissionModel: SearchState {
    enum Role: Int, CaseIterable { case holder, rival }

    enum Step {
        case tick
        /// With `pauses`, the client stops before its next record write.
        case heartbeat(Role, pauses: Bool)
        case connect(Role, node: Int, pauses: Bool)
        case resume(Role)
        case acquireOrExtend(on: [Int])
        case flush(node: Int)
        case restart(node: Int, lacking: AdmissionServer.Loss)
        case failover(node: Int, lacking: AdmissionServer.Loss)
        case continueChange
    }

    enum Violation: String { case twoHolders = "two holders" }

    struct Client: Hashable {
        var machine: AdmissionStateMachine
        /// The server behind each connection.
        var links: [Int?]
        /// Not empty while the client is paused.
        var pending: [AdmissionAction] = []
    }

    /// The steps of `redlock init --online`.
    enum Change: Hashable {
        case planned, announced, done
        case waiting(until: Int, records: [RecordID?])
    }

    /// Longer than the interval of inspections, so that each tick makes them due.
    static let tickMilliseconds: Int64 = 15_000
    /// With the margin of one second, a quarantine lasts exactly two ticks.
    static let maximumTTLMilliseconds: Int64 = 2 * tickMilliseconds - 1_000

    /// The counts in it decrease as they are used.
    var bounds: AdmissionBounds
    var tick: Int = 0
    var servers: [AdmissionServer]
    var primaries: [Int]
    var clients: [Client]
    var leaseEnd: Int?
    var change: Change

    init(_ bounds: AdmissionBounds) {
        self.bounds = bounds
        primaries = Array(0...((bounds.members + (bounds.futureMembers ?? [])).max() ?? 0))
        servers = primaries.map(AdmissionServer.init)
        change = bounds.futureMembers == nil ? .done : .planned
        var machine = AdmissionStateMachine(
            .init(
                nodeNames: primaries.map { "\($0)" },
                maximumTTLMilliseconds: Self.maximumTTLMilliseconds,
                drift: ClockDrift(rate: 0, constantNanoseconds: 0)
            )
        )
        let client = Client(machine: machine, links: primaries.map { _ in nil })
        clients = [client, client]
        if change == .planned { _ = machine.handle(.rosterChosen(roster(epoch: 1))) { 0 } }
        for node in primaries {
            let bound: Int64? = bounds.failovers > 0 ? 2 * Self.tickMilliseconds : nil
            var write = machine.requestedEnrolment(
                of: node,
                report(of: node),
                quarantineMilliseconds: 0,
                id: RecordID(bits: 1)
            )
            write.record.allowForFailover(bound: bound, fork: 0)
            _ = servers[node].execute(write, atMicroseconds: microseconds)
        }
        setClocks()
        for role in Role.allCases {
            for node in primaries { take(.connect(role, node: node, pauses: false)) }
            handle(.votesWanted, by: role)
        }
    }

    subscript(role: Role) -> Client {
        get { clients[role.rawValue] }
        set { clients[role.rawValue] = newValue }
    }

    var isWithinBounds: Bool { true }

    var steps: [Step] {
        var steps: [Step] = tick < bounds.ticks ? [.tick] : []
        for role in Role.allCases {
            guard self[role].pending.isEmpty else {
                steps.append(.resume(role))
                continue
            }
            for pauses in bounds.pauses > 0 ? [false, true] : [false] {
                steps.append(.heartbeat(role, pauses: pauses))
                steps += primaries.indices.filter { self[role].links[$0] != primaries[$0] }.map {
                    .connect(role, node: $0, pauses: pauses)
                }
            }
            if role == bounds.changer, change != .done { steps.append(.continueChange) }
            if role == .holder { steps += minimalQuorums.map { .acquireOrExtend(on: $0) } }
        }
        for node in bounds.faultyNodes {
            if bounds.losses > 0 {
                steps += [.flush(node: node)] + AdmissionServer.Loss.allCases.map { .restart(node: node, lacking: $0) }
            }
            if bounds.failovers > 0 {
                steps += AdmissionServer.Loss.allCases.map { .failover(node: node, lacking: $0) }
            }
        }
        return steps
    }

    mutating func take(_ step: Step) {
        switch step {
        case .tick:
            tick += 1
            setClocks()
            if leaseEnd == tick { leaseEnd = nil }
            for server in servers.indices {
                if servers[server].keyEnd == tick { servers[server].keyEnd = nil }
                if servers[server].forkEnd == tick { stop(server) }
            }
        case .heartbeat(let role, let pauses): handle(.heartbeat(holdsLeases: false), by: role, pauses: pauses)
        case .connect(let role, let node, let pauses):
            if self[role].links[node].take() != nil { handle(.disconnected(node), by: role) }
            self[role].links[node] = primaries[node]
            handle(.connected(node), by: role)
            handle(.inspected(node, report(of: primaries[node])), by: role, pauses: pauses)
        case .resume(let role): performActions(of: role, pauses: false)
        case .acquireOrExtend(let nodes): acquireOrExtend(on: nodes)
        case .flush(let node):
            bounds.losses -= 1
            servers[primaries[node]].store(nil)
            servers[primaries[node]].keyEnd = nil
        case .restart(let node, let loss):
            bounds.losses -= 1
            stop(replacePrimary(of: node, lacking: loss))
        case .failover(let node, let loss):
            bounds.failovers -= 1
            let previous = replacePrimary(of: node, lacking: loss)
            servers[previous].forkEnd = tick + bounds.forkTicks
            servers[primaries[node]].formerProcess = previous
        case .continueChange: continueChange()
        }
    }

    /// At a calm end, all faults have occurred, and every voter grants again.
    func check() -> (violation: Violation?, isCalmEnd: Bool) {
        let grants = NodeSet(primaries.indices.filter { wouldGrant($0, to: .rival) })
        let quorum = self[.rival].machine.quorum
        let isOver = bounds.losses + bounds.failovers == 0 && change == .done && self[.rival].links == primaries
        return (leaseEnd != nil && quorum.isReached(by: grants) ? .twoHolders : nil, isOver && grants == quorum.voters)
    }

    private mutating func replacePrimary(of node: Int, lacking loss: AdmissionServer.Loss) -> Int {
        servers.append(servers[primaries[node]].successor(process: servers.count, lacking: loss))
        return exchange(&primaries[node], with: servers.count - 1)
    }

    private mutating func stop(_ server: Int) {
        servers[server] = AdmissionServer(process: server)
        for role in Role.allCases {
            guard let node = self[role].links.firstIndex(of: server) else { continue }
            self[role].links[node] = nil
            handle(.disconnected(node), by: role)
        }
    }
}
