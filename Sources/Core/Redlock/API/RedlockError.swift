// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// Why a lock was not obtained, not kept, or not even tried.
public struct RedlockError: CodedError {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// Others hold the lock, and the time to wait for it is over; the nodes work.
        public static let timedOut = Code("timedOut")
        /// Too few nodes answered for any decision; the lock may be held or free.
        public static let quorumUnavailable = Code("quorumUnavailable")
        /// The call never reached the nodes: the queue of this client was full, or the wait ended while the call was in it.
        public static let overloaded: Code = Code("overloaded")
        /// The lease ended before the work under it did.
        public static let lost = Code("lost")
        /// What was to be done does not fit into what is left of the lease.
        public static let leaseEnds = Code("leaseEnds")
        /// The task that asks runs under the lock already, so that waiting for it would never end.
        public static let heldByTask = Code("heldByTask")
        /// There are more or fewer slots than were asked for, and some of them are held.
        public static let slotCountRefused = Code("slotCountRefused")
        /// So many nodes have something in place of the lock that is none that no client can be granted it; forced release
        /// deletes that.
        public static let notALock = Code("notALock")
        /// The owner token does not hold the lock.
        public static let notHeld = Code("notHeld")
        /// The configuration of the client cannot be used.
        public static let invalidConfiguration = Code("invalidConfiguration")
        /// An argument of this call cannot be used.
        public static let invalidArgument = Code("invalidArgument")
        /// The nodes cannot be enrolled as they were to be; nothing was changed unless the message says so.
        public static let enrolmentRefused = Code("enrolmentRefused")
        /// The client was shut down.
        public static let clientShutDown = Code("clientShutDown")

        /// Whether the nodes gave no decision, so that a later retry may succeed.
        package var isOutage: Bool { self == .quorumUnavailable || self == .overloaded }
    }

    /// What one node contributed to the failure.
    public struct NodeReport: Hashable, Sendable, CustomStringConvertible {
        /// The node's address.
        public let node: String
        /// What the node answered, or why it did not.
        public let outcome: String

        /// The address and the outcome.
        public var description: String { "\(node): \(outcome)" }
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { code.isOutage || [.timedOut, .lost, .leaseEnds].contains(code) }

    /// The resource that the call was about, if it was about one.
    public let resource: String?

    /// What happened, without the nodes' reasons.
    public let message: String

    /// What each node contributed, where nodes were asked.
    public let nodes: [NodeReport]

    /// Who holds the lock, or the first of the slots, if a quorum of nodes said so in time.
    public let holder: LockStatus.Holder?

    /// The holders of the other slots, if all slots are held; of many slots, 16 are looked at.
    public let otherHolders: [LockStatus.Holder]

    /// For `lost`: what the body of `withLock` threw, unless that was its cancellation.
    public internal(set) var underlyingError: (any Error)?

    /// Why a lease was lost, as the message says it; nil for other errors.
    private var lossReason: String?

    init(
        _ code: Code,
        resource: String? = nil,
        _ message: String,
        nodes: [NodeReport] = [],
        holder: LockStatus.Holder? = nil,
        otherHolders: [LockStatus.Holder] = []
    ) {
        self.code = code
        self.resource = resource
        self.message = message
        self.nodes = nodes
        self.holder = holder
        self.otherHolders = otherHolders
    }

    init(lostLeaseOf resource: String, because reason: String, nodes: [NodeReport]) {
        self.init(.lost, resource: resource, "the lease of \"\(resource)\" is lost: \(reason)", nodes: nodes)
        lossReason = reason
    }
}

extension RedlockError {
    /// One line: what happened, and what each node said.
    public var description: String {
        // The description of an unknown error can contain secrets.
        message + nodesText + (underlyingError.map { "; the body threw \(type(of: $0))" } ?? "")
    }

    /// The same for a lost lease, without saying that it was lost, for callers that say so themselves; nil for others.
    package var lossDescription: String? { lossReason.map { $0 + nodesText } }

    private var nodesText: String {
        nodes.isEmpty ? "" : " (" + nodes.map(\.description).joined(separator: "; ") + ")"
    }
}
