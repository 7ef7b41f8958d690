// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// The commands of one type that have come in this tick of the loop, and are not encoded yet.
struct OpenBatch<Command: BatchedCommand> {
    private(set) var commands: [Command] = []
    private(set) var receivers: [any ReplyReceiver] = []
    private(set) var nodes: NodeSet = []

    var isEmpty: Bool { commands.isEmpty }

    func takes(_ command: Command, for nodes: NodeSet) -> Bool {
        guard let first = commands.first else { return true }
        return nodes == self.nodes && commands.count < Batch<Command>.capacity && first.canShareBatch(with: command)
    }

    func has(_ lock: LockKind) -> Bool { commands.contains { $0.keys.lock == lock } }

    mutating func add(_ command: Command, for nodes: NodeSet, receiver: any ReplyReceiver) {
        commands.append(command)
        receivers.append(receiver)
        self.nodes = nodes
    }
}
