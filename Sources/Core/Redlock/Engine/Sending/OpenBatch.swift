// SPDX-License-Identifier: Apache-2.0

import LockCore
import RedisTransport

/// The commands of one type that have come in this tick of the loop, and are not encoded yet.
struct OpenBatch<Command: BatchedCommand> {
    private var commands: [Command] = []
    private var receivers: [any ReplyReceiver] = []
    private var nodes: NodeSet = []
    /// The locks of the first `indexedCount` commands: searching all commands for each question takes long in a full batch.
    private var index: Set<LockKind> = []
    private var indexedCount = 0

    /// How the next batch of this type is sent: whole if a node may lack its script.
    var form: ScriptForm

    init(form: ScriptForm) {
        self.form = form
    }

    var isEmpty: Bool { commands.isEmpty }

    func takes(_ command: Command, for nodes: NodeSet) -> Bool {
        guard !isEmpty else { return true }
        return nodes == self.nodes && commands.count < Batch<Command>.capacity
            && commands[0].canShareBatch(with: command)
    }

    /// Fills the index only now: most batches are never asked.
    mutating func has(_ lock: LockKind) -> Bool {
        for place in indexedCount..<commands.count { index.insert(commands[place].keys.lock) }
        indexedCount = commands.count
        return index.contains(lock)
    }

    mutating func add(_ command: Command, for nodes: NodeSet, receiver: any ReplyReceiver) {
        commands.append(command)
        receivers.append(receiver)
        self.nodes = nodes
    }

    /// Hands the commands out, as one.
    ///
    /// A single one leaves with its own script, so that a node may still lack that of the batch.
    mutating func take() -> ClosedBatch {
        if indexedCount > 0 { index.removeAll(keepingCapacity: true) }
        indexedCount = 0
        let commands = exchange(&commands, with: [])
        return ClosedBatch(
            command: commands.count > 1 ? Command.together(Batch(commands)) : commands[0].alone,
            form: commands.count > 1 ? exchange(&form, with: .digest) : .digest,
            nodes: nodes,
            receivers: exchange(&receivers, with: [])
        )
    }
}

/// What is sent for the commands of a batch, and the receiver of each.
struct ClosedBatch {
    let command: NodeCommand
    let form: ScriptForm
    let nodes: NodeSet
    let receivers: [any ReplyReceiver]
}
