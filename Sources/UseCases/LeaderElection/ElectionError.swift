// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import Redlock

/// Why a candidate does not lead, or not any more.
public struct ElectionError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The times of the election contradict each other, or a name cannot be used.
        public static let invalidConfiguration = Code("invalidConfiguration")
        /// What was to be done does not fit into what is left of the term.
        public static let termEnds = Code("termEnds")
        /// The term was ended by ``LeaderElector/resign()``.
        public static let resigned = Code("resigned")
        /// The elector campaigns already; it does so once at a time.
        public static let campaignsAlready = Code("campaignsAlready")
        /// The term was ended to let another candidate lead.
        public static let handedOver = Code("handedOver")
        /// The candidate was not fit to lead any more.
        public static let notEligible = Code("notEligible")
        /// No candidate of that identity campaigns.
        public static let noSuchCandidate = Code("noSuchCandidate")
        /// The leader did not hand over in time.
        public static let handoverFailed = Code("handoverFailed")
        /// Too few nodes answered to say who leads.
        public static let outOfTouch = Code("outOfTouch")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { [.resigned, .handedOver, .notEligible, .termEnds, .outOfTouch].contains(code) }

    /// What happened, and what to do, without the nodes' reasons.
    public let message: String
    /// What each node answered, or why it did not, where nodes were asked.
    public let nodes: [RedlockError.NodeReport]

    /// What happened, with each node's reason.
    public var description: String {
        nodes.isEmpty ? message : message + " (" + nodes.map(\.description).joined(separator: "; ") + ")"
    }

    init(_ code: Code, _ message: String, nodes: [RedlockError.NodeReport] = []) {
        self.code = code
        self.message = message
        self.nodes = nodes
    }
}
