// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// An error from a lock operation or from the configuration of a client.
public struct RedlockError: CodedError {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The wait ended while another holder had the lock, or a writer was waiting for it.
        ///
        /// The nodes are working. Retry later.
        public static let timedOut = Code("timedOut")
        /// Too few nodes responded or could vote, so the lock may be held or free.
        ///
        /// A failed extension keeps the previous expiry, and a failed release may take up to the TTL. Retry if the error
        /// is transient, and run `redlock doctor` if it persists.
        public static let quorumUnavailable = Code("quorumUnavailable")
        /// The client's queue was full, or the wait ended while the call was queued.
        ///
        /// Nothing was sent. Back off and retry.
        public static let overloaded: Code = Code("overloaded")
        /// The lease ended before its work did, so the work may be incomplete.
        ///
        /// Stop, check the data, and restart under a new lease.
        public static let lost = Code("lost")
        /// The lease has too little validity left for ``Lease/requireValid(for:)``.
        ///
        /// Extend the lease, or raise the TTL.
        public static let leaseEnds = Code("leaseEnds")
        /// The task already holds the lock in an enclosing body, so waiting would deadlock.
        ///
        /// Use the enclosing lease, ``LockOptions/isReentrant`` or `Task.detached`.
        public static let heldByTask = Code("heldByTask")
        /// The wait would have closed a cycle: tasks of this client hold locks, and each waits for that of the next.
        ///
        /// Leave the enclosing bodies and retry. Acquiring the names in one call, or always in one order, prevents it.
        public static let deadlock: Code = Code("deadlock")
        /// The semaphore's current holders use a different limit.
        ///
        /// Use the same limit in all clients.
        public static let slotCountRefused = Code("slotCountRefused")
        /// The lock's key contains foreign data on so many nodes that it cannot be granted.
        ///
        /// Find the writer, then delete the data with `redlock release --force`; with ``CompatibleRedlockClient``, use
        /// another name. A foreign string counts as another client's lock instead. If the data has an expiry,
        /// `tryAcquire` returns nil.
        public static let notALock = Code("notALock")
        /// The owner token does not hold the lock, so work under it may be incomplete.
        ///
        /// Stop, check the data, and restart under a new lease.
        public static let notHeld = Code("notHeld")
        /// A URL or setting of the client is invalid; correct the value that the message names.
        public static let invalidConfiguration = Code("invalidConfiguration")
        /// An argument is invalid and nothing was sent; correct the value that the message names.
        public static let invalidArgument = Code("invalidArgument")
        /// Enrolment was refused, for the reasons in ``RedlockError/nodes`` and the message.
        ///
        /// Nothing changed, unless the message says so.
        public static let enrolmentRefused = Code("enrolmentRefused")
        /// The client was shut down; create a new one.
        public static let clientShutDown = Code("clientShutDown")

        /// Whether the nodes gave no decision, so that a later retry may succeed.
        package var isOutage: Bool { self == .quorumUnavailable || self == .overloaded }
    }

    /// One node's part in a failure.
    public struct NodeReport: Hashable, Sendable, CustomStringConvertible {
        /// The node's address.
        public let node: String
        /// The node's response, or the reason why it gave none.
        public let outcome: String
        /// Whether the node has rejected the client's password, or a permission is missing.
        var isDenial: Bool = false

        /// The address and the outcome.
        public var description: String { "\(node): \(outcome)" }
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help; it cannot while the nodes reject the client's password, or a permission is missing.
    public var isTransient: Bool {
        guard code.isOutage else { return [.timedOut, .lost, .leaseEnds, .deadlock].contains(code) }
        return nodes.isEmpty || 2 * nodes.count(where: \.isDenial) < nodes.count
    }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool { [.invalidArgument, .heldByTask, .notHeld].contains(code) }

    /// The name of the lock, if the call concerned one.
    public let resource: String?

    /// A description of the failure, without the node reports.
    public let message: String

    /// The report of each node; empty if no node was contacted.
    public let nodes: [NodeReport]

    /// The holder of the lock or of the first slot, if a quorum reported it in time.
    public let holder: LockStatus.Holder?

    /// The holders of the other slots if all are held; at most 16 slots are checked.
    public let otherHolders: [LockStatus.Holder]

    /// The error that the body of `withLock` threw after a loss, unless it was a cancellation.
    public internal(set) var underlyingError: (any Error)?

    /// The reason for a lost lease, as it appears in the message; nil for other errors.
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
    /// The message and the node reports, on one line.
    public var description: String {
        // The description of an unknown error can contain secrets.
        message + nodesText + (underlyingError.map { "; the body threw \(type(of: $0))" } ?? "")
    }

    /// The reason and node reports of a lost lease, for callers that state the loss themselves; nil for other errors.
    package var lossDescription: String? { lossReason.map { $0 + nodesText } }

    private var nodesText: String {
        nodes.isEmpty ? "" : " (" + nodes.map(\.description).joined(separator: "; ") + ")"
    }
}

extension RedlockError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .timedOut, .deadlock: .busy
        case .overloaded: .overloaded
        case .lost, .leaseEnds: .interrupted
        case .clientShutDown: .unavailable
        default: isTransient ? .unavailable : nil
        }
    }
}
