// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// What a round needs to ask the nodes and to judge their answers, in one reference.
final class NodeAccess {
    let context: EngineContext
    let sender: any CommandSending
    let electorate: any Electorate
    /// Who waits for the restoration of each node's buckets.
    var restorationWaiters: [Int: [(NodeFailure?) -> Void]] = [:]

    init(context: EngineContext, sender: any CommandSending, electorate: any Electorate) {
        self.context = context
        self.sender = sender
        self.electorate = electorate
    }

    /// Sends a command to nodes; a script by its digest.
    func send(_ command: NodeCommand, to nodes: NodeSet, receiver: any ReplyReceiver) {
        sender.send(command, to: nodes, receiver: receiver, form: .digest)
    }

    /// Shortens the backoff of the disconnected nodes, because a lease or a waiter depends on them.
    func reconnect(urgentInterval: Int64? = nil) {
        for node in context.allNodes {
            let isRejected: Bool = context.surroundings.failure(of: node)?.isPermanent == true
            let usual: Int64 =
                isRejected ? LeaseRecovery.rejectedReconnectNanoseconds : LeaseRecovery.reconnectNanoseconds
            context.surroundings.reconnect(to: node, afterNanoseconds: urgentInterval ?? usual)
        }
    }

}
