// SPDX-License-Identifier: Apache-2.0

import LockCore

/// What is still to be released on nodes that did not answer.
struct ReleaseLedger {
    private struct Entry {
        /// Those that came first are released first.
        let number: Int
        var order: ReleaseOrder
        var nodes: NodeSet = []
        var surelyExpired: Instant
    }

    private var entries: [OwnerToken: Entry] = [:]
    private var entryCount = 0
    /// Owner tokens that other processes have now, each until its keys have surely expired.
    private var givenAway: [OwnerToken: Instant] = [:]

    var isEmpty: Bool { entries.isEmpty }

    func nodes(awaiting ownerToken: OwnerToken) -> NodeSet { entries[ownerToken]?.nodes ?? [] }

    /// Notes that a node did not confirm a release; tells whether it is to be asked again.
    mutating func note(_ order: ReleaseOrder, at node: Int, surelyExpired: Instant) -> Bool {
        let (ownerToken, order) = (order.tokens[node], order.forNode(node))
        guard givenAway[ownerToken] == nil else { return false }
        entryCount += 1
        var entry = entries[ownerToken] ?? Entry(number: entryCount, order: order, surelyExpired: surelyExpired)
        // The time of a node is that of the first doubt: retries do not make a key live longer.
        if !entry.nodes.contains(node) {
            entry.nodes.insert(node)
            entry.surelyExpired = max(entry.surelyExpired, surelyExpired)
        }
        // Until the number of a slot is known, a node can only be told to release whichever it has.
        if order.lock.slotNumber != nil { entry.order.lock = order.lock }
        entry.order.keptUntil = order.keptUntil ?? entry.order.keptUntil
        // The moment to prefer one waiter has passed.
        entry.order.heir = nil
        entries[ownerToken] = entry
        return true
    }

    /// Notes that a node answered: there is nothing left to release.
    mutating func settle(_ ownerToken: OwnerToken, at node: Int) {
        guard !entries.isEmpty else { return }
        entries[ownerToken]?.nodes.remove(node)
        if entries[ownerToken]?.nodes.isEmpty == true { entries[ownerToken] = nil }
    }

    /// Forgets an owner token that this client must not release any more.
    mutating func giveAway(_ ownerToken: OwnerToken, until surelyExpired: Instant, now: Instant) {
        entries[ownerToken] = nil
        givenAway = givenAway.filter { $0.value > now }
        givenAway[ownerToken] = surelyExpired
    }

    /// What is still to be released on a node, the oldest first.
    func orders(for node: Int) -> [ReleaseOrder] {
        entries.values.filter { $0.nodes.contains(node) }.sorted { $0.number < $1.number }.map(\.order)
    }

    mutating func forgetExpired(at now: Instant) {
        entries = entries.filter { $0.value.surelyExpired > now }
    }
}
