// SPDX-License-Identifier: Apache-2.0

/// Which slot an attempt is for.
///
/// Each node grants the first slot that is free there. They grant different ones when several clients ask at the same
/// moment, or a node has lost a key. Only grants of one slot count together, so they are kept back until it is chosen.
package struct SlotChoice: Hashable, Sendable {
    package struct Grant: Hashable, Sendable {
        package let node: Int
        package let slot: Int
        package let token: Int64?

        package init(node: Int, slot: Int, token: Int64?) {
            self.node = node
            self.slot = slot
            self.token = token
        }
    }

    /// With which slot the nodes should begin to look next time; nil until a slot is chosen.
    package private(set) var nextFirstSlot: Int?

    private let quorum: Quorum
    private var chosen: Int?
    private var grants: [Grant] = []
    /// How many slots there are, as each node says that refuses because of that.
    private var agreements: [Int64] = []

    package init(quorum: Quorum) {
        self.quorum = quorum
    }

    package mutating func note(_ grant: Grant) {
        grants.append(grant)
    }

    /// The chosen slot, and the grants that were kept back; nil while there are none, or the choice is open.
    ///
    /// The slot that a quorum granted is chosen. If no slot can have a quorum any more, it is the slot that the most nodes
    /// granted.
    ///
    /// - Parameter awaited: the nodes whose answers the round has not counted.
    package mutating func takeDecidedGrants(awaited: NodeSet) -> (slot: Int, grants: [Grant])? {
        guard !grants.isEmpty else { return nil }
        if chosen == nil { choose(openCount: awaited.subtracting(NodeSet(grants.map(\.node))).count) }
        return chosen.map { ($0, exchange(&grants, with: [])) }
    }

    private mutating func choose(openCount: Int) {
        let counts = Dictionary(grouping: grants, by: \.slot).mapValues(\.count)
        guard let best = counts.max(by: { ($0.value, $1.key) < ($1.value, $0.key) }) else { return }
        let votesNeeded = quorum.votesNeeded
        guard best.value >= votesNeeded || best.value + openCount < votesNeeded else { return }
        chosen = best.key
        nextFirstSlot = counts.count > 1 ? counts.keys.max() : 0
    }

    /// Counts a node that names another number of slots; returns the number that so many nodes name that there is no
    /// quorum without them.
    package mutating func countAgreement(on count: Int64) -> Int64? {
        agreements.append(count)
        return agreements.first { number in agreements.count { $0 == number } > quorum.nodesThatMayFail }
    }
}
