// SPDX-License-Identifier: Apache-2.0

import LockCore

/// The part of the engine: performs actions, counts votes, and changes the set.
extension AdmissionModel {
    var microseconds: Int64 { 1_800_000_000_000_000 + Int64(tick) * Self.tickMilliseconds * 1_000 }

    mutating func setClocks() {
        for role in Role.allCases {
            self[role].machine.environment.now = Instant(nanoseconds: Int64(tick) * Self.tickMilliseconds * 1_000_000)
            self[role].machine.environment.wallMicroseconds = microseconds
        }
    }

    func report(of server: Int) -> NodeReport {
        NodeReport(
            facts: servers[server].facts,
            recordText: servers[server].recordText,
            serverMicroseconds: microseconds
        )
    }

    /// Depends on the state alone, so that paths merge; a multiple of the range of the jitter, which is then zero.
    private var randomBits: UInt64 {
        let epoch = servers.compactMap(\.record?.roster.epoch).max() ?? 0
        return UInt64(((tick + 1) * 8 + bounds.losses + bounds.failovers) * 8 + Int(epoch)) * 2_500_000_000
    }

    mutating func handle(_ event: AdmissionEvent, by role: Role, pauses: Bool = false) {
        let isPaused = !self[role].pending.isEmpty
        deliver(event, to: role)
        if !isPaused { performActions(of: role, pauses: pauses) }
    }

    private mutating func deliver(_ event: AdmissionEvent, to role: Role) {
        let bits = randomBits
        let actions = clients[role.rawValue].machine.handle(event) { bits }
        clients[role.rawValue].pending += actions
    }

    mutating func performActions(of role: Role, pauses: Bool) {
        while let action = self[role].pending.first {
            if pauses, case .write = action { return bounds.pauses -= 1 }
            clients[role.rawValue].pending.removeFirst()
            switch action {
            case .inspect(let node):
                if let server = self[role].links[node] { deliver(.inspected(node, report(of: server)), to: role) }
            case .write(let write):
                guard self[role].machine.maySend(write), let server = self[role].links[write.node] else { continue }
                deliver(.writeEnded(write, servers[server].execute(write, atMicroseconds: microseconds)), to: role)
            // Clocks are exact here, and servers report their run ids.
            default: break
            }
        }
    }

    // MARK: Locks

    /// Further keys would only obstruct the rival.
    var minimalQuorums: [[Int]] {
        let quorum = self[.holder].machine.quorum
        return (1..<1 << primaries.count).map { bits in primaries.indices.filter { bits >> $0 & 1 == 1 } }.filter {
            nodes in
            quorum.isReached(by: NodeSet(nodes))
                && !nodes.contains { quorum.isReached(by: NodeSet(nodes).subtracting([$0])) }
        }
    }

    func wouldGrant(_ node: Int, to role: Role) -> Bool {
        guard let server = self[role].links[node], let id = servers[server].record?.id else { return false }
        return servers[server].keyEnd == nil && self[role].machine.countsVote(of: node, under: id)
    }

    /// An extension may acquire a missing key, as a repair does.
    mutating func acquireOrExtend(on nodes: [Int]) {
        if leaseEnd != nil { handle(.extensionDue, by: .holder) }
        let holder = self[.holder]
        let votes = nodes.filter { node in
            let hasKey = holder.links[node].flatMap { servers[$0].keyEnd } != nil
            return wouldGrant(node, to: .holder)
                || leaseEnd != nil && hasKey && holder.machine.countsExtension(of: node)
        }
        guard holder.machine.quorum.isReached(by: NodeSet(votes)) else { return }
        leaseEnd = tick + bounds.leaseTicks
        for server in votes.compactMap({ holder.links[$0] }) { servers[server].keyEnd = leaseEnd }
    }

    // MARK: Changing the set

    /// The roster before, during and after the change.
    func roster(epoch: Int64) -> Roster {
        let (current, future) = (bounds.members.map { "\($0)" }, (bounds.futureMembers ?? []).map { "\($0)" })
        return Roster(epoch: epoch, members: epoch < 3 ? current : future, joining: epoch == 2 ? future : nil)
    }

    mutating func continueChange() {
        for node in primaries.indices { handle(.inspectionWanted(node, discardsPending: true), by: bounds.changer) }
        let machine = self[bounds.changer].machine
        let records = machine.readyRecords(under: roster(epoch: change == .planned ? 1 : 2))
        let ready = records.indices.filter { records[$0] != nil }
        guard machine.quorum.isReached(by: NodeSet(ready)), bounds.futureMembers?.allSatisfy(ready.contains) == true
        else { return }
        switch change {
        case .planned: announce(epoch: 2, then: .announced)
        case .announced:
            let ticks = Int((machine.jointRosterMilliseconds - 1) / Self.tickMilliseconds) + 1
            change = .waiting(until: tick + (bounds.skipsWait ? 0 : ticks), records: records)
        case .waiting(let end, let before):
            let unchanged = NodeSet(ready.filter { records[$0] == before[$0] })
            if tick >= end, machine.quorum.isReached(by: unchanged) { announce(epoch: 3, then: .done) }
        case .done: break
        }
    }

    private mutating func announce(epoch: Int64, then next: Change) {
        let changer = self[bounds.changer]
        guard
            let write = changer.machine.announcement(
                of: roster(epoch: epoch),
                replacing: roster(epoch: epoch - 1),
                id: RecordID(bits: UInt64(epoch))
            ),
            let server = changer.links[write.node]
        else { return }
        _ = servers[server].execute(write, atMicroseconds: microseconds)
        change = next
    }
}
