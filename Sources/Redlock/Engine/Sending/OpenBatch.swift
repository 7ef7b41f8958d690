// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// The commands of one type that have come in this tick of the loop, and are not encoded yet.
struct OpenBatch<Command: BatchedCommand> {
    private(set) var commands: [Command] = []
    private(set) var receivers: [any ReplyReceiver] = []
    private(set) var nodes: NodeSet = []

    /// How the next batch of this type is sent: whole if a node may lack its script.
    var form: ScriptForm

    init(form: ScriptForm) {
        self.form = form
    }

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

    /// Hands the commands out.
    ///
    /// A single one leaves with its own script, so that a node may still lack that of the batch.
    mutating func take() -> Self {
        exchange(&self, with: Self(form: commands.count > 1 ? .digest : form))
    }
}
