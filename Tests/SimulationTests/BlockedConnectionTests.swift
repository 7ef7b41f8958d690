// SPDX-License-Identifier: Apache-2.0

import Hiredis
import RedisTransport
import Redlock
import Testing

@testable import RedlockSimulation

/// A `BLPOP` on a connection whose server is no longer the primary.
@Suite
struct BlockedConnectionTests {
    private final class Connection: ReplyReceiver {
        private let connection: SimulatedConnection
        private(set) var replies: [RESPValue] = []

        init(to node: SimulatedNode) {
            let timeout: Int64 = 60_000_000_000
            let link = SimulatedLink(
                place: 0,
                node: node,
                route: SimulatedRoute(world: node.world, delays: 1_000...1_000),
                process: SimulatedProcess(world: node.world, number: 0, wallNanoseconds: 0),
                configuration: .init(
                    connectTimeoutNanoseconds: timeout,
                    replyTimeoutNanoseconds: timeout,
                    handshake: []
                )
            )
            connection = SimulatedConnection(link: link, life: node.life, replyTimeoutNanoseconds: timeout)
        }

        /// Sends a command, and lets a second pass.
        func send(_ words: String..., in world: SimulatedWorld) {
            connection.append(SimulatedCommand(.plain(words)), receiver: self, inheritsDeadline: false)
            connection.flush()
            world.run(until: world.now + 1_000_000_000)
        }

        func received(_ reply: RESPValue, from node: Int) { replies.append(reply) }
        func failed(_ failure: NodeFailure, at node: Int) { Issue.record("\(failure)") }
    }

    @Test
    func onlyAPushOnItsOwnServerEndsTheWait() {
        let world = SimulatedWorld(seed: 0, interpreter: ScriptInterpreter())
        defer { world.end() }
        let node = SimulatedNode(world: world, number: 0, settings: .init(), wallNanoseconds: 0)
        let (waiter, pusher) = (Connection(to: node), Connection(to: node))
        let successor = node.replacePrimary(with: node.makeServer())
        _ = node.execute(SimulatedCommand(.plain(["RPUSH", "mailbox", "new"])), from: 1, primary: successor)

        waiter.send("BLPOP", "mailbox", "10", in: world)
        #expect(waiter.replies.isEmpty)

        pusher.send("RPUSH", "mailbox", "old", in: world)
        #expect(waiter.replies.map(\.array?.last) == [.bulkString(Array("old".utf8))])
    }
}
