// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// Why units were not claimed, given back or changed.
public struct PoolError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The pool does not have what is asked for, even when all of its units are free.
        public static let neverSatisfiable = Code("neverSatisfiable")
        /// The units were not free in time.
        public static let timedOut = Code("timedOut")
        /// The claim waits for units whose holders wait for what its own task has.
        public static let wouldDeadlock = Code("wouldDeadlock")
        /// The name of the claim belongs to another request.
        public static let conflictingRequest = Code("conflictingRequest")
        /// Another task has made this claim.
        public static let claimedAlready = Code("claimedAlready")
        /// The units were wanted back, and the time to give them back was over.
        public static let revoked = Code("revoked")
        /// The pool has no unit of that name.
        public static let unknownUnit = Code("unknownUnit")
        /// No claim of that name waits.
        public static let unknownClaim = Code("unknownClaim")
        /// A claim, or a person, has the unit.
        public static let unitInUse = Code("unitInUse")
        /// The lock nodes count from lower numbers than the pool remembers.
        public static let tokenOutdated = Code("tokenOutdated")
        /// Processes that use the same locks keep the pool in another database.
        public static let otherDatabase = Code("otherDatabase")
        /// The database was put back to an older state, so that no unit is taken to be clean.
        public static let databaseRestored = Code("databaseRestored")
        /// A gate or a file was opened by a later holder.
        public static let outdatedHolder = Code("outdatedHolder")
        /// The database cannot be used.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package has written what was to be read: update this program.
        public static let newerSchema = Code("newerSchema")
        /// The gate of a unit does not answer.
        public static let gateUnavailable = Code("gateUnavailable")
        /// The work has ended, but not all that it sent through a gate is known to have reached the device.
        public static let incompleteTransfer: Code = Code("incompleteTransfer")
        /// The database did not answer, and may have made the change: make it again.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// An argument cannot be used.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .timedOut, .gateUnavailable, .revoked].contains(code)
    }

    /// What happened, and what to do.
    public let message: String

    init(_ code: Code, _ message: String) {
        (self.code, self.message) = (code, message)
    }
}

extension PoolError {
    /// What happened, and what to do.
    public var description: String { message }
}

extension PoolError {
    package static func unknownUnit(_ name: String) -> PoolError {
        PoolError(.unknownUnit, "the pool has no unit \(name); `redlock pool list` shows all")
    }
}

extension PoolError: StorageErrorTranslation {
    package init(_ error: StorageError) {
        switch error.code {
        case .outcomeUnknown:
            self.init(.outcomeUnknown, "the database did not respond, and may have committed the change: retry")
        case .newerSchema: self.init(.newerSchema, error.message)
        case .invalidArgument: self.init(.invalidArgument, error.message)
        default:
            self.init(
                error.rejection != nil ? .storeRejected : .storeUnavailable,
                error.rejection ?? "the pool cannot be used now: \(error)"
            )
        }
    }
}
