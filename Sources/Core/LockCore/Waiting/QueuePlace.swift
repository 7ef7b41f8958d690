// SPDX-License-Identifier: Apache-2.0

/// What a client knows of its place in the queues of the nodes.
package struct QueuePlace: Hashable, Sendable {
    /// Of several names, the index of the one whose queue it is in.
    package let name: Int
    /// The number of the first round that can have sent it; earlier rounds sent a place that was given up.
    let firstRound: Int
    /// The nodes that have said that they keep it, and whose wake-up would arrive.
    package internal(set) var keptBy: NodeSet = []
    /// The nodes that it was ever sent to.
    package internal(set) var sentTo: NodeSet = []
    /// Those of them that have not woken the client since, as far as is known: a wake-up may be older than the place.
    package internal(set) var mayExist: NodeSet = []
    /// The nodes that gave it up to wake this client, since the client last looked or tried.
    package internal(set) var wokenBy: NodeSet = []

    /// Whether it is this client's turn: a quorum has woken it, or all nodes that would.
    func isWoken(in quorum: Quorum) -> Bool {
        !wokenBy.isEmpty && wokenBy.count >= min(quorum.votesNeeded, wokenBy.union(keptBy).count)
    }

    mutating func noteWakeUp(by node: Int, mayStayQueued: Bool) {
        keptBy.remove(node)
        if !mayStayQueued { mayExist.remove(node) }
        wokenBy.insert(node)
    }

    mutating func note(_ answer: PlaceRound.Answer, by node: Int, in round: PlaceRound, isSubscribed: Bool) {
        guard answer != .unknown else { return }
        keptBy.remove(node)
        // A wake-up comes on another connection and may overtake this answer: the place is gone by then.
        let isGone = wokenBy.subtracting(round.wokenBefore).contains(node)
        guard case .queued = answer, !isGone else { return }
        mayExist.insert(node)
        if isSubscribed { keptBy.insert(node) }
    }
}

/// One round of sending a place to nodes, each of which also tells whether the lock is held.
package struct PlaceRound: Hashable, Sendable {
    /// What one node said.
    package enum Answer: Hashable, Sendable {
        /// The lock is free, so that the node keeps no place.
        case free
        /// The node keeps the place behind `rank` clients. The lock is held for another `lifeNanoseconds`; free if nil.
        case queued(rank: Int64, lifeNanoseconds: Int64?)
        /// The node does not let this client into its queues.
        case refused
        /// No answer came.
        case unknown
    }

    /// Its number among the rounds of its line.
    package let number: Int
    /// Whether the place is taken even if the lock is free.
    package let isEvenIfFree: Bool
    /// The nodes that have yet to answer.
    package private(set) var awaited: NodeSet
    /// The nodes that had woken the client before they were asked.
    let wokenBefore: NodeSet
    /// The nodes on which the lock is held.
    private(set) var heldOn: NodeSet = []
    /// How many clients wait before this one, at best.
    private(set) var rank = Int64.max
    /// How long the lock lives on each node that told, the shortest first; 0 where it is free.
    private var lives: [Int64] = []

    init(number: Int, nodes: NodeSet, isEvenIfFree: Bool, wokenBefore: NodeSet) {
        self.number = number
        self.awaited = nodes
        self.isEvenIfFree = isEvenIfFree
        self.wokenBefore = wokenBefore
    }

    var isComplete: Bool { awaited.isEmpty }

    mutating func count(_ answer: Answer, by node: Int) {
        awaited.remove(node)
        switch answer {
        case .free: lives.append(0)
        case .queued(let rank, let life):
            self.rank = min(self.rank, rank)
            if life != nil { heldOn.insert(node) }
            lives.append(life ?? 0)
        case .refused, .unknown: break
        }
        lives.sort()
    }

    /// After which time the lock is free on a quorum, unless it is extended; nil if too few nodes told.
    func lifeNanoseconds(in quorum: Quorum) -> Int64? {
        lives.count >= quorum.votesNeeded ? lives[quorum.votesNeeded - 1] : nil
    }
}
