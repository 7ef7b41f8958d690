// SPDX-License-Identifier: Apache-2.0

/// The servers of a replicated node.
///
/// A replica receives its primary's writes only when `replicate` is called, so it can lag by any amount.
package final class SimulatedGroup {
    package final class Member {
        package let server: SimulatedServer
        fileprivate let port: Int
        fileprivate var state: ReplicationState
        fileprivate var countedWrites = 0
        /// The server whose stream it receives.
        package fileprivate(set) weak var source: Member?
        /// It receives nothing, but stays connected.
        package var isLagging = false
        /// Whether clients can query it as a peer.
        package var isReachable = true

        fileprivate init(_ server: SimulatedServer, port: Int) {
            (self.server, self.port, state) = (server, port, ReplicationState(history: server.newID()))
        }

        fileprivate func countWrites() {
            let count = server.keys.writeCount
            if !server.isReplica { state.offset += Int64(count - countedWrites) }
            countedWrites = count
        }
    }

    private unowned let node: SimulatedNode
    package private(set) var members: [Member] = []

    package init(of node: SimulatedNode, replicaCount: Int) {
        self.node = node
        for (index, server) in ([node.server] + (0..<replicaCount).map { _ in node.makeServer() }).enumerated() {
            let member = Member(server, port: index + 1)
            members.append(member)
            server.replicationInformation = { [unowned self, unowned member] in information(of: member) }
            server.waitForReplicas = { [unowned self, unowned member] in wait(for: $0, on: member) }
            if index > 0 { follow(member, members[0]) }
        }
    }

    package var primary: Member { members.first { $0.server === node.server } ?? members[0] }

    package func replicas(of member: Member) -> [Member] { members.filter { $0.source === member } }

    func member(at address: String) -> Member? { members.first { address == "host:\($0.port)" && $0.isReachable } }

    func address(of server: SimulatedServer) -> String? {
        members.first { $0.server === server }.map { "host:\($0.port)" }
    }

    package func replicate(to member: Member) {
        guard let source = member.source, !member.isLagging else { return }
        source.countWrites()
        guard member.state.offset < source.state.offset else { return }
        member.server.load(source.server.snapshot())
        member.state.offset = source.state.offset
    }

    /// REPLICAOF NO ONE; returns the index by which connections reach it.
    package func promote(_ member: Member) -> Int {
        member.countWrites()
        disconnectReplicas(of: member)
        member.source = nil
        member.server.promote()
        member.state.promote(to: member.server.newID())
        return node.replacePrimary(with: member.server)
    }

    /// REPLICAOF, and the synchronization.
    package func follow(_ member: Member, _ primary: Member) {
        for each in [member, primary] { each.countWrites() }
        disconnectReplicas(of: member)
        member.server.acceptAgain()
        member.server.becomeReplica(copying: primary.server.snapshot())
        member.state.synchronize(with: &primary.state)
        member.source = primary
    }

    /// A new process, which is a disconnected replica.
    package func restart(_ member: Member, keepingData: Bool) {
        member.countWrites()
        disconnectReplicas(of: member)
        member.server.restart(keeping: keepingData ? .everything : .nothing)
        member.server.becomeReplica()
        member.source = nil
        member.state = keepingData ? member.state.restarted : ReplicationState(history: member.server.newID())
        node.closeConnections(to: member.server)
    }

    package func disconnect(_ member: Member) { member.source = nil }

    package func trimBacklogs() {
        for member in members {
            member.countWrites()
            member.state.trimBacklog()
        }
    }

    private func disconnectReplicas(of member: Member) {
        for replica in replicas(of: member) { replica.source = nil }
    }

    private func information(of member: Member) -> String {
        member.countWrites()
        let replicas = replicas(of: member).map { (port: $0.port, offset: $0.state.offset) }
        return member.state.information(isLinkUp: member.source != nil, replicas: replicas)
    }

    /// Only as many replicas as are awaited catch up.
    private func wait(for count: Int, on member: Member) -> Int {
        let replicas = replicas(of: member).filter { !$0.isLagging }.shuffled(using: &node.world.random).prefix(count)
        for replica in replicas { replicate(to: replica) }
        return replicas.count
    }
}
