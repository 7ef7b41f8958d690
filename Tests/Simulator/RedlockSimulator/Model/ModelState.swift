// SPDX-License-Identifier: Apache-2.0

/// Everything that is true at one moment, in 96 bytes; worlds that are equal have the same future.
///
/// All times are relative to now, so a world does not know how long it has lasted.
struct ModelState: Hashable {
    /// The commands on their way, by client and node.
    var commands = OfClients(repeating: OfNodes(repeating: CommandQueue()))
    var clients = OfClients(repeating: ModelClient())
    var ledger = ModelLedger()
    var nodes = OfNodes(repeating: ModelNode())
    /// What each client knows of each node, and the answer that is on its way between them.
    var links = OfClients(repeating: OfNodes(repeating: Link()))

    /// The world before anything has happened: every node is enrolled, admitted by every client, and counts from one.
    init(rules: ModelRules) {
        ledger.attemptsLeft = rules.bounds.attempts
        ledger.extensionsLeft = rules.bounds.extensions
        ledger.lossesLeft = rules.bounds.losses
        ledger.jumpsLeft = rules.bounds.jumps
        ledger.fastNodesLeft = rules.bounds.fastNodes
        ledger.ticksLeft = rules.bounds.ticks
        ledger.highestToken = 1
        for node in 0..<ModelSize.nodeCount {
            nodes[node].hasRecord = true
            nodes[node].generation = 1
            nodes[node].counter = 1
            nodes[node].floor = 1
            for client in 0..<ModelSize.clientCount { links[client][node].knownGeneration = 1 }
        }
    }
}

/// Who set a key: a client's attempt, with its first owner token or the spare one.
struct Owner: Hashable {
    /// 0 if the key has no owner.
    let code: Int

    static let noOwner = Owner(code: 0)

    init(code: Int) { self.code = code }

    init(client: Int, attempt: Int, isSpare: Bool) {
        code = 1 + client * 4 + attempt * 2 + (isSpare ? 1 : 0)
    }

    /// The same attempt of the other client.
    var swapped: Owner { self == .noOwner ? self : Owner(code: (code - 1) ^ 4 + 1) }

    var client: Int { (code - 1) / 4 }
}
