// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import Redlock

/// An error from an election, or the reason that a term ended early.
public struct ElectionError: CodedError, Hashable {
    /// The kind of an election error, to which later versions may add values.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// A timing setting, name, identity, metadata or priority is invalid; correct the value that the message names.
        public static let invalidConfiguration = Code("invalidConfiguration")
        /// The term has ended or has too little time left for the step; do not start the step.
        public static let termEnds = Code("termEnds")
        /// ``LeaderElector/resign()`` ended the term; campaign again if the candidate should still lead.
        public static let resigned = Code("resigned")
        /// The elector is already campaigning; wait for that call to return, or use another elector.
        public static let campaignsAlready = Code("campaignsAlready")
        /// The term was handed over to another candidate; campaign again to stand by.
        public static let handedOver = Code("handedOver")
        /// The eligibility check failed or timed out, which ended the term; campaign again to wait until it passes.
        public static let notEligible = Code("notEligible")
        /// No candidate with that identity is campaigning; check it against ``LeaderElector/candidates()``.
        public static let noSuchCandidate = Code("noSuchCandidate")
        /// The named candidate did not take over, or another handover is in progress.
        ///
        /// Check that the candidate is alive and that the leader's work stops when cancelled, then retry.
        public static let handoverFailed = Code("handoverFailed")
        /// Too few nodes responded; check ``ElectionError/nodes`` and retry.
        public static let outOfTouch = Code("outOfTouch")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { [.resigned, .handedOver, .notEligible, .termEnds, .outOfTouch].contains(code) }

    /// The error message, without the per-node reports.
    public let message: String
    /// The response or failure of each node, or an empty array if no nodes were queried.
    public let nodes: [RedlockError.NodeReport]

    /// The message, followed by the per-node reports.
    public var description: String {
        nodes.isEmpty ? message : message + " (" + nodes.map(\.description).joined(separator: "; ") + ")"
    }

    init(_ code: Code, _ message: String, nodes: [RedlockError.NodeReport] = []) {
        self.code = code
        self.message = message
        self.nodes = nodes
    }
}

extension ElectionError: ClassifiedError {
    package var failureKind: FailureKind? { code == .outOfTouch ? .unavailable : isTransient ? .interrupted : nil }
}
