// SPDX-License-Identifier: Apache-2.0

/// What a client is doing.
enum ModelPhase: Int {
    case idle, acquiring, holding, extending, releasing

    /// Whether the client may still ask nodes for anything without beginning a new attempt.
    var mayStillAsk: Bool {
        switch self {
        case .acquiring, .holding, .extending: true
        case .idle, .releasing: false
        }
    }
}

/// One client, with one lease or none.
struct ModelClient: BitPacked {
    private static let phase = BitField(offset: 0, width: 3)
    private static let attempts = BitField(offset: 3, width: 2)
    private static let elapsed = BitField(offset: 5, width: 3)
    private static let validity = BitField(offset: 8, width: 3)
    private static let token = BitField(offset: 11, width: 5)
    private static let tokenBefore = BitField(offset: 16, width: 5)
    private static let extensions = BitField(offset: 21, width: 2)
    private static let keys = BitField(offset: 23, width: 3)
    private static let repaired = BitField(offset: 26, width: 3)
    private static let takenBack = BitField(offset: 29, width: 3)
    private static let round = BitField(offset: 32, width: 20)

    var word: UInt64 = 0

    var phase: ModelPhase {
        get { ModelPhase(rawValue: self[Self.phase]) ?? .idle }
        set { self[Self.phase] = newValue.rawValue }
    }
    /// How many attempts the client has begun.
    var attempts: Int {
        get { self[Self.attempts] }
        set { self[Self.attempts] = newValue }
    }
    /// Which of them is the last.
    var attempt: Int { max(0, attempts - 1) }
    /// How many ticks ago the round began; beyond the validity they are all alike.
    var elapsedTicks: Int {
        get { self[Self.elapsed] }
        set { self[Self.elapsed] = newValue }
    }
    /// For how many ticks the holder may count on its lease.
    var validTicks: Int {
        get { self[Self.validity] }
        set { self[Self.validity] = newValue }
    }
    /// The fencing token of the lease.
    var token: Int {
        get { self[Self.token] }
        set { self[Self.token] = newValue }
    }
    /// The highest token that had been granted when the attempt began.
    var tokenBefore: Int {
        get { self[Self.tokenBefore] }
        set { self[Self.tokenBefore] = newValue }
    }
    /// How many rounds of extension the lease has begun.
    var extensions: Int {
        get { self[Self.extensions] }
        set { self[Self.extensions] = newValue }
    }
    /// The nodes that may have the key, as bits; while it is released, those that were asked.
    var keys: Int {
        get { self[Self.keys] }
        set { self[Self.keys] = newValue }
    }
    /// The nodes on which the key was set again.
    var repaired: Int {
        get { self[Self.repaired] }
        set { self[Self.repaired] = newValue }
    }
    /// The nodes whose vote came to nothing: a release went there at once.
    var takenBack: Int {
        get { self[Self.takenBack] }
        set { self[Self.takenBack] = newValue }
    }
    func hasTakenBack(_ node: Int) -> Bool { takenBack >> node & 1 == 1 }
    /// The number of the round that the client is in.
    var round: Int {
        get { self[Self.round] }
        set { self[Self.round] = newValue }
    }

    var isHolder: Bool { validTicks > 0 }

    /// Forgets the lease and the round; what was begun stays begun.
    mutating func becomeIdle() {
        let attempts = attempts
        word = 0
        self.attempts = attempts
    }

    /// What tells the client from the other whatever the order of the nodes.
    var wordWithoutNodes: UInt64 {
        var copy = self
        copy.round = 0
        copy.keys = copy.keys.nonzeroBitCount
        copy.repaired = copy.repaired.nonzeroBitCount
        copy.takenBack = copy.takenBack.nonzeroBitCount
        return copy.word
    }
}
