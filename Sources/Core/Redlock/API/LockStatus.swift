// SPDX-License-Identifier: Apache-2.0

/// What the nodes say about one lock, at the moment they were asked.
///
/// It is a picture of the past: by the time it is read, the lock may have changed hands.
public struct LockStatus: Hashable, Sendable {
    /// Who holds a lock.
    public struct Holder: Hashable, Sendable {
        /// The label in the owner token; nil if another kind of client holds the lock.
        public let label: String?
        /// The remaining life of the key without an extension, the shortest of the quorum; nil if no node reported it.
        public let remaining: Duration?
        /// The machine that the holder says it runs on; nil if it does not say.
        public let host: String?
        /// The id of the process that the holder says it is, on that machine; nil if it does not say.
        public let process: Int32?
        /// When the attempt began by which the holder got the lock, since 1970 (Unix time); nil if it does not say.
        ///
        /// It is what the wall clock of the holder showed, in milliseconds. That clock and yours may differ, and either may
        /// have been set since, so that this may even lie in the future: it is for people, and nothing follows from it. A
        /// lock that was handed over from one task of a client to the next shows when the client got it.
        public let since: Duration?
        /// Until when the lock stays at least, even if its holder is gone, since 1970 by the clock of the holder; nil without a
        /// minimum hold (``LockOptions/minimumHold``).
        public let keptUntil: Duration?
        /// What the holder noted, see ``LockOptions/note``; nil if it noted nothing.
        public let note: String?

        init(
            label: String?,
            remaining: Duration?,
            host: String? = nil,
            process: Int32? = nil,
            since: Duration? = nil,
            keptUntil: Duration? = nil,
            note: String? = nil
        ) {
            self.label = label
            self.remaining = remaining
            self.host = host
            self.process = process
            self.since = since
            self.keptUntil = keptUntil
            self.note = note
        }
    }

    /// What one node says.
    @nonexhaustive(warn) public enum NodeState: Hashable, Sendable {
        /// The key is not there.
        case free
        /// The key is there. Equal numbers mean equal owner tokens; the number tells nothing else.
        case held(Holder, ownerNumber: Int)
        /// So many share the lock there; 32 at most are counted.
        case shared(holderCount: Int)
        /// The node has something in place of the lock that is none, so that the lock can be granted to no client there.
        case notALock
        /// The node did not say, for this reason.
        case unavailable(reason: String)
    }

    /// One node and what it says.
    public struct Node: Hashable, Sendable {
        /// The node's address.
        public let name: String
        /// What it says.
        public let state: NodeState
    }

    /// The name of the lock.
    public let resource: String

    /// The number of the slot, if it is one of several under the name.
    public let slot: Int?

    /// The name, and the number of the slot if it is one, for people to read.
    public var title: String { slot.map { "\(resource) slot \($0)" } ?? resource }

    /// Every configured node, in the order of the configuration.
    public let nodes: [Node]

    /// Who has the lock alone, as a quorum of nodes agrees.
    public let holder: Holder?

    /// The most holders of a shared lock that one node reports.
    static let mostSharers = 32

    /// The most slots of one name whose holders are reported.
    package static let mostSlotsLookedAt = 16

    /// The holders of a shared lock, each as a quorum of nodes agrees; each node reports 32 of them at most.
    public let sharers: [Holder]

    /// An upper bound of the lock's fencing tokens, as far as the nodes that answered know; nil in the compatible profile.
    ///
    /// Names share their counters, so it also grows with the grants of other names. It is nil if none of them was granted.
    public let lastFencingToken: FencingToken?

    /// The token of the holder, if it set ``LockOptions/allowsHandOver`` to false; otherwise nil.
    public let holderFencingToken: FencingToken?

    /// How many clients wait for the lock in the queues, on the node that knows of most; each may have many tasks that do.
    ///
    /// Nil where no node may tell, and in the compatible profile. Clients that poll are not counted; those that are gone
    /// still are, for 12 s and more.
    public let waitingClients: Int?

    /// The owner tokens that nodes showed, each once; what could be none of this package is left out.
    var ownerTokens: [OwnerToken]

    /// The same for the holders of a shared lock.
    var sharerTokens: [OwnerToken]

    /// One number for each owner that nodes showed, in the order of the owners' numbers.
    ///
    /// Equal numbers in two pictures of one process mean the same owner; they tell nothing of its token.
    let ownerMarks: [Int]

    /// Whether a quorum of nodes agrees that the lock is held, by one holder alone or by several that share it.
    public var isHeld: Bool { holder != nil || !sharers.isEmpty }

    /// How many nodes have something in place of the lock that is none.
    public var notALockCount: Int { nodes.count { $0.state == .notALock } }

    /// Whether the lock has no holder, and a node or more has something in place of it that is none: data that others wrote
    /// below the prefix.
    public var isNotALock: Bool { !isHeld && notALockCount > 0 }

    /// How to delete foreign data in the lock's key.
    package var foreignDataRemedy: String {
        "`redlock release --force\(slot.map { " --slot \($0)" } ?? "")` deletes it"
    }

    /// Whether enough nodes answered for any statement.
    public let isQuorumReachable: Bool

    /// Why the lock cannot be granted, and what to do, if too many nodes have foreign data in place of their tokens.
    public internal(set) var counterProblem: String?
}

extension LockStatus.Holder {
    func with(remaining: Duration?) -> LockStatus.Holder {
        LockStatus.Holder(
            label: label,
            remaining: remaining,
            host: host,
            process: process,
            since: since,
            keptUntil: keptUntil,
            note: note
        )
    }

    /// What the value of a key says of its holder.
    ///
    /// Any client may have written the value: fields that this package would not write are left out.
    init(ownerToken value: String, remaining: Duration?) {
        let fields = OwnerToken.fields(of: value)
        func text(_ field: OwnerField, atMost limit: Int) -> String? {
            fields[field].flatMap { $0.isEmpty ? nil : String($0).printable(limit: limit) }
        }
        // Beyond the year 9999 it is no time.
        let times: ClosedRange<Int64> = 1...253_402_300_799_999
        func time(_ field: OwnerField) -> Duration? {
            fields[field].flatMap { Int64($0) }.flatMap { times.contains($0) ? .milliseconds($0) : nil }
        }
        self.init(
            label: OwnerToken.label(of: value)?.printable(),
            remaining: remaining,
            host: text(.host, atMost: OwnerField.longestHost),
            process: fields[.process].flatMap { Int32($0) }.flatMap { $0 > 0 ? $0 : nil },
            since: time(.since),
            keptUntil: time(.kept),
            note: text(.note, atMost: OwnerField.longestNote)
        )
    }
}
