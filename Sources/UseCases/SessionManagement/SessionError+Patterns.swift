// SPDX-License-Identifier: Apache-2.0

/// The codes as patterns, for `catch SessionError.ended`.
extension SessionError {
    /// Matches ``Code/ended``.
    public static var ended: Code { .ended }
    /// Matches ``Code/conflict``.
    public static var conflict: Code { .conflict }
    /// Matches ``Code/busy``.
    public static var busy: Code { .busy }
    /// Matches ``Code/stale``.
    public static var stale: Code { .stale }
    /// Matches ``Code/tooLarge``.
    public static var tooLarge: Code { .tooLarge }
    /// Matches ``Code/unreadable``.
    public static var unreadable: Code { .unreadable }
    /// Matches ``Code/malformedCookie``.
    public static var malformedCookie: Code { .malformedCookie }
    /// Matches ``Code/notSignedIn``.
    public static var notSignedIn: Code { .notSignedIn }
    /// Matches ``Code/invalidCSRFToken``.
    public static var invalidCSRFToken: Code { .invalidCSRFToken }
    /// Matches ``Code/storeUnavailable``.
    public static var storeUnavailable: Code { .storeUnavailable }
    /// Matches ``Code/storeRejected``.
    public static var storeRejected: Code { .storeRejected }
    /// Matches ``Code/newerSchema``.
    public static var newerSchema: Code { .newerSchema }
    /// Matches ``Code/locksUnavailable``.
    public static var locksUnavailable: Code { .locksUnavailable }
    /// Matches ``Code/outcomeUnknown``.
    public static var outcomeUnknown: Code { .outcomeUnknown }
    /// Matches ``Code/notAllowed``.
    public static var notAllowed: Code { .notAllowed }
    /// Matches ``Code/closed``.
    public static var closed: Code { .closed }
    /// Matches ``Code/invalidArgument``.
    public static var invalidArgument: Code { .invalidArgument }
}

extension SessionError.Code {
    /// Returns whether the error has this code.
    @_disfavoredOverload
    public static func ~= (code: Self, error: any Error) -> Bool { (error as? SessionError)?.code == code }
}
