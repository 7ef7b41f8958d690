// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch RedlockError.timedOut`.
extension RedlockError {
    /// Matches ``Code/timedOut``.
    public static var timedOut: Code { .timedOut }
    /// Matches ``Code/quorumUnavailable``.
    public static var quorumUnavailable: Code { .quorumUnavailable }
    /// Matches ``Code/overloaded``.
    public static var overloaded: Code { .overloaded }
    /// Matches ``Code/lost``.
    public static var lost: Code { .lost }
    /// Matches ``Code/leaseEnds``.
    public static var leaseEnds: Code { .leaseEnds }
    /// Matches ``Code/heldByTask``.
    public static var heldByTask: Code { .heldByTask }
    /// Matches ``Code/slotCountRefused``.
    public static var slotCountRefused: Code { .slotCountRefused }
    /// Matches ``Code/notALock``.
    public static var notALock: Code { .notALock }
    /// Matches ``Code/notHeld``.
    public static var notHeld: Code { .notHeld }
    /// Matches ``Code/invalidConfiguration``.
    public static var invalidConfiguration: Code { .invalidConfiguration }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
    /// Matches ``Code/enrolmentRefused``.
    public static var enrolmentRefused: Code { .enrolmentRefused }
    /// Matches ``Code/clientShutDown``.
    public static var clientShutDown: Code { .clientShutDown }
}

extension RedlockError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? RedlockError)?.code == code }
}
