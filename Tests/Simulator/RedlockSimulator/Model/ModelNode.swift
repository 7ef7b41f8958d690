// SPDX-License-Identifier: Apache-2.0

/// One Redis server.
struct ModelNode: BitPacked {
    private static let owner = BitField(offset: 0, width: 4)
    private static let left = BitField(offset: 4, width: 3)
    private static let counter = BitField(offset: 7, width: 5)
    private static let floor = BitField(offset: 12, width: 5)
    private static let generation = BitField(offset: 17, width: 2)
    private static let hasRecord = BitField(offset: 19, width: 1)
    private static let isNewProcess = BitField(offset: 20, width: 1)
    private static let quarantine = BitField(offset: 21, width: 3)
    private static let hasJumped = BitField(offset: 24, width: 1)
    private static let wasFast = BitField(offset: 25, width: 1)

    private var bits: UInt32 = 0
    var word: UInt64 {
        get { UInt64(bits) }
        set { bits = UInt32(newValue) }
    }

    /// Who has the key of the lock.
    var owner: Owner {
        get { Owner(code: self[Self.owner]) }
        set { self[Self.owner] = newValue.code }
    }
    /// How many ticks of its own clock the key still lives.
    var ticksLeft: Int {
        get { self[Self.left] }
        set { self[Self.left] = newValue }
    }
    /// The last fencing token that was given.
    var counter: Int {
        get { self[Self.counter] }
        set { self[Self.counter] = newValue }
    }
    /// The lower bound of the bucket, from its last restoration.
    var floor: Int {
        get { self[Self.floor] }
        set { self[Self.floor] = newValue }
    }
    /// Tells the record from every other that the node ever had.
    var generation: Int {
        get { self[Self.generation] }
        set { self[Self.generation] = newValue }
    }
    var hasRecord: Bool {
        get { isSet(Self.hasRecord) }
        set { self[Self.hasRecord] = newValue ? 1 : 0 }
    }
    /// Whether the server process is another one than was enrolled.
    var isNewProcess: Bool {
        get { isSet(Self.isNewProcess) }
        set { self[Self.isNewProcess] = newValue ? 1 : 0 }
    }
    /// For how many ticks the node has no vote.
    var quarantineTicks: Int {
        get { self[Self.quarantine] }
        set { self[Self.quarantine] = newValue }
    }
    var hasJumped: Bool {
        get { isSet(Self.hasJumped) }
        set { self[Self.hasJumped] = newValue ? 1 : 0 }
    }
    /// Whether the clock has gained the tick that it may gain.
    var wasFast: Bool {
        get { isSet(Self.wasFast) }
        set { self[Self.wasFast] = newValue ? 1 : 0 }
    }

    mutating func dropKey() {
        owner = .noOwner
        ticksLeft = 0
    }
}
