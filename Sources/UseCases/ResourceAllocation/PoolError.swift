// SPDX-License-Identifier: Apache-2.0

package import FencedStorage

/// Why units were not claimed, given back or changed.
public struct PoolError: Error, Hashable, Sendable {
    /// The kinds of errors; more may come.
    public struct Code: Hashable, Sendable, CustomStringConvertible {
        private enum Value: String {
            case neverSatisfiable, timedOut, wouldDeadlock, conflictingRequest, claimedAlready, revoked
            case unknownUnit, unknownClaim, unitInUse, tokenOutdated, otherDatabase, databaseRestored, outdatedHolder
            case storeUnavailable, gateUnavailable, outcomeUnknown, invalidArgument
            case newerSchema, storeRejected, incompleteTransfer
        }

        private let value: Value

        /// The pool does not have what is asked for, even when all of its units are free.
        public static let neverSatisfiable = Code(value: .neverSatisfiable)
        /// The units were not free in time.
        public static let timedOut = Code(value: .timedOut)
        /// The claim waits for units whose holders wait for what its own task has.
        public static let wouldDeadlock = Code(value: .wouldDeadlock)
        /// The name of the claim belongs to another request.
        public static let conflictingRequest = Code(value: .conflictingRequest)
        /// Another task has made this claim.
        public static let claimedAlready = Code(value: .claimedAlready)
        /// The units were wanted back, and the time to give them back was over.
        public static let revoked = Code(value: .revoked)
        /// The pool has no unit of that name.
        public static let unknownUnit = Code(value: .unknownUnit)
        /// No claim of that name waits.
        public static let unknownClaim = Code(value: .unknownClaim)
        /// A claim, or a person, has the unit.
        public static let unitInUse = Code(value: .unitInUse)
        /// The lock nodes count from lower numbers than the pool remembers.
        public static let tokenOutdated = Code(value: .tokenOutdated)
        /// Processes that use the same locks keep the pool in another database.
        public static let otherDatabase = Code(value: .otherDatabase)
        /// The database was put back to an older state, so that no unit is taken to be clean.
        public static let databaseRestored = Code(value: .databaseRestored)
        /// A gate or a file was opened by a later holder.
        public static let outdatedHolder = Code(value: .outdatedHolder)
        /// The database cannot be used.
        public static let storeUnavailable = Code(value: .storeUnavailable)
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        public static let storeRejected: Code = Code(value: .storeRejected)
        /// A newer version of this package has written what was to be read: update this program.
        public static let newerSchema = Code(value: .newerSchema)
        /// The gate of a unit does not answer.
        public static let gateUnavailable = Code(value: .gateUnavailable)
        /// The work has ended, but not all that it sent through a gate is known to have reached the device.
        public static let incompleteTransfer: Code = Code(value: .incompleteTransfer)
        /// The database did not answer, and may have made the change: make it again.
        public static let outcomeUnknown = Code(value: .outcomeUnknown)
        /// An argument cannot be used.
        public static let invalidArgument = Code(value: .invalidArgument)

        /// The name of the code.
        public var description: String { value.rawValue }
    }

    /// The kind of error.
    public let code: Code
    /// What happened, and what to do.
    public let message: String

    init(_ code: Code, _ message: String) {
        (self.code, self.message) = (code, message)
    }
}

extension PoolError: CustomStringConvertible {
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
