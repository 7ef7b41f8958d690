// SPDX-License-Identifier: Apache-2.0

/// What is wrong with a world.
enum ModelViolation: Int {
    case twoHolders = 1
    case sameTokenTwice
    case lowerTokenLater
    case releasedButHeld

    var text: String {
        switch self {
        case .twoHolders: "two clients have a valid lease at the same time"
        case .sameTokenTwice: "two leases have the same fencing token"
        case .lowerTokenLater: "a grant has a lower token than a grant that was finished before it began"
        case .releasedButHeld: "a release is said to be done, and a quorum still has the key"
        }
    }
}

/// What may still happen, and the judge's memory.
struct ModelLedger: BitPacked {
    private static let granted = BitField(offset: 0, width: 32)
    private static let attempts = BitField(offset: 32, width: 3)
    private static let extensions = BitField(offset: 35, width: 2)
    private static let losses = BitField(offset: 37, width: 2)
    private static let jumps = BitField(offset: 39, width: 2)
    private static let fastNodes = BitField(offset: 41, width: 2)
    private static let highest = BitField(offset: 43, width: 5)
    private static let violation = BitField(offset: 48, width: 3)
    private static let ticks = BitField(offset: 51, width: 3)
    private static let unboundedTicks = 7

    var word: UInt64 = 0

    var attemptsLeft: Int {
        get { self[Self.attempts] }
        set { self[Self.attempts] = newValue }
    }
    var extensionsLeft: Int {
        get { self[Self.extensions] }
        set { self[Self.extensions] = newValue }
    }
    var lossesLeft: Int {
        get { self[Self.losses] }
        set { self[Self.losses] = newValue }
    }
    var jumpsLeft: Int {
        get { self[Self.jumps] }
        set { self[Self.jumps] = newValue }
    }
    var fastNodesLeft: Int {
        get { self[Self.fastNodes] }
        set { self[Self.fastNodes] = newValue }
    }
    /// How many ticks may pass; nil without a bound.
    var ticksLeft: Int? {
        get { self[Self.ticks] == Self.unboundedTicks ? nil : self[Self.ticks] }
        set { self[Self.ticks] = newValue ?? Self.unboundedTicks }
    }
    /// The highest token that any node ever answered.
    var highestToken: Int {
        get { self[Self.highest] }
        set { self[Self.highest] = newValue }
    }
    var violation: ModelViolation? {
        get { ModelViolation(rawValue: self[Self.violation]) }
        set { self[Self.violation] = newValue?.rawValue ?? 0 }
    }

    /// The tokens of leases that a later grant may still be compared with, as bits.
    var grantedTokens: Int {
        get { self[Self.granted] }
        set { self[Self.granted] = newValue }
    }

    /// The highest token of a lease; 0 without any.
    var highestGrantedToken: Int {
        Int.bitWidth - 1 - (grantedTokens | 1).leadingZeroBitCount
    }
}
