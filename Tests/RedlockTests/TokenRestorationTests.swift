// SPDX-License-Identifier: Apache-2.0

import Hiredis
import LockCore
import RedisTransport
import Testing

@testable import Redlock

struct TokenRestorationTests {
    private static let lead: Int64 = 4_000_000_000_000_000

    /// Node 0 is empty, node 1 has a full page of buckets that are ahead of the clock, and node 2 has only a floor.
    private final class Nodes: CommandSending {
        let returnsSecondPage: Bool
        private(set) var written: [String: Int64] = [:]
        var connectedNodes: NodeSet { [0, 1, 2] }

        init(returnsSecondPage: Bool) { self.returnsSecondPage = returnsSecondPage }

        func send(_ command: NodeCommand, to nodes: NodeSet, receiver: any ReplyReceiver, form: ScriptForm) {
            for node in nodes {
                switch command {
                case .readBuckets(let read):
                    var page: [Int64] = [node == 0 ? 0 : 1, 0]
                    if node == 1, read.firstBucket == ReadBuckets.floor {
                        page += (0..<Int64(RaiseBuckets.capacity)).flatMap { [$0, lead] }
                    } else if node == 1, !returnsSecondPage {
                        return receiver.failed(NodeFailure(.timedOut, "no response"), at: node)
                    }
                    receiver.received(.array(page.map(RESPValue.integer)), from: node)
                case .raiseBuckets(let raise):
                    for field in raise.fields { written[field.name] = field.value }
                    receiver.received(.integer(1), from: node)
                default: Issue.record("an unexpected command")
                }
            }
        }

        func batch(for acquire: Acquire, to nodes: NodeSet) -> BatchExchange<Acquire> { fatalError("not used") }
        func batch(for release: Release, to nodes: NodeSet) -> BatchExchange<Release> { fatalError("not used") }
        func hasOpenAcquire(of name: ResourceName) -> Bool { false }
        func closeBatches() {}
        func readClocks(of nodes: NodeSet) {}
    }

    @Test(arguments: [true, false])
    func theFloorCoversThePagesThatASourceDidNotReturn(returnsSecondPage: Bool) throws {
        let nodes = Nodes(returnsSecondPage: returnsSecondPage)
        var failures: [NodeFailure?] = []
        TokenRestoration(of: 0, nowMicroseconds: 0, context: .still(), sender: nodes) { failures.append($0) }
            .start(from: nodes.connectedNodes)
        #expect(failures.count == 1 && failures[0] == nil)
        #expect(try #require(nodes.written[TokenBuckets.floorField]) == (returnsSecondPage ? 1 : Self.lead))
    }
}
