// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// An error from a resource pool operation.
public struct PoolError: CodedError, Hashable {
    /// The kinds of pool errors; future versions may add more.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The pool could not satisfy the request even if all units were free: correct the request or the definition.
        public static let neverSatisfiable = Code("neverSatisfiable")
        /// The units did not become free within the wait limit: retry, or wait longer.
        public static let timedOut = Code("timedOut")
        /// A nested claim waits for units whose holders wait for this task's units: claim all units at once.
        public static let wouldDeadlock = Code("wouldDeadlock")
        /// A claim with this name has a different request: use unique claim names.
        public static let conflictingRequest = Code("conflictingRequest")
        /// Another task or process has a claim with this name: wait for it to end, or use another name.
        public static let claimedAlready = Code("claimedAlready")
        /// The units were revoked and the grace period ended: claim again to repeat the work.
        public static let revoked = Code("revoked")
        /// The pool has no unit or kind with this name: check ``ResourcePool/units()``.
        public static let unknownUnit = Code("unknownUnit")
        /// No claim with this name is waiting: check ``ResourcePool/claims()``.
        public static let unknownClaim = Code("unknownClaim")
        /// The unit is claimed, or reserved for another person: retry when it is free.
        public static let unitInUse = Code("unitInUse")
        /// The lock nodes lost their tokens and issued a lower one than the pool recorded: run `redlock fence`.
        public static let tokenOutdated = Code("tokenOutdated")
        /// Two databases use this pool name on the same lock nodes: rename one of the pools.
        public static let otherDatabase = Code("otherDatabase")
        /// The database was restored to an older state, so all units are now unclean: clean them, and retry.
        public static let databaseRestored = Code("databaseRestored")
        /// A later claim has already opened the unit's gate or file: stop using the unit, and claim again.
        public static let outdatedHolder = Code("outdatedHolder")
        /// The database is unavailable: retry.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The database rejected the request, and a retry cannot help: fix the constraint, encoding, privilege or disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package wrote the data: upgrade this program.
        public static let newerSchema = Code("newerSchema")
        /// A gate is unreachable or cannot start: check the gate, and retry.
        public static let gateUnavailable = Code("gateUnavailable")
        /// The work ran, but data sent through a gate may not have reached the device: repeat the work.
        public static let incompleteTransfer: Code = Code("incompleteTransfer")
        /// The database did not respond and may have committed the change: retry.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// An argument or a configuration value is invalid: correct it as the message describes.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .timedOut, .gateUnavailable, .revoked, .databaseRestored].contains(code)
    }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool {
        [.neverSatisfiable, .wouldDeadlock, .conflictingRequest, .unknownUnit, .unknownClaim, .invalidArgument]
            .contains(code)
    }

    /// A description of the failure and its remedy.
    public let message: String

    init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}

extension PoolError {
    /// The error's message.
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
                error.rejectionMessage != nil ? .storeRejected : .storeUnavailable,
                error.rejectionMessage ?? "the pool cannot be used now: \(error)"
            )
        }
    }
}

extension PoolError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .timedOut: .overloaded
        case .claimedAlready, .conflictingRequest, .unitInUse: .conflict
        case .outcomeUnknown, .revoked: .interrupted
        default: isTransient ? .unavailable : nil
        }
    }
}
