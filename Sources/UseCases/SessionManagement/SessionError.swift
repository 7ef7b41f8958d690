// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// An error from reading or changing a session.
///
/// The request's changes are not saved, except for a sign-out or an earlier `close()`. After `outcomeUnknown`, they may
/// have been saved.
public struct SessionError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The session has ended; see ``SessionError/endReason``, and retry with the browser's new cookie.
        public static let ended = Code("ended")
        /// A concurrent request changed the same value; retry the request, or give the key a ``MergeRule``.
        public static let conflict = Code("conflict")
        /// The wait for exclusive access timed out, or too many requests are waiting; retry later.
        public static let busy = Code("busy")
        /// The request lost its session lock, or the lock expires too soon; retry the request.
        public static let stale = Code("stale")
        /// The values exceed ``SessionConfiguration/maximumValueBytes``; store less, or raise the limit.
        public static let tooLarge = Code("tooLarge")
        /// A stored value does not match its key's type; add a migration or a fallback to the ``SessionKey``.
        public static let unreadable = Code("unreadable")
        /// The cookie is invalid or duplicated; send ``SessionManager/setCookieHeaders(removingMalformedIn:)``.
        public static let malformedCookie = Code("malformedCookie")
        /// The route requires a user; ask the visitor to sign in.
        public static let notSignedIn = Code("notSignedIn")
        /// The CSRF token is missing or wrong, so the request may be forged; reject it, and have the page reloaded.
        public static let invalidCSRFToken = Code("invalidCSRFToken")
        /// The store is unavailable and nothing was changed; retry later.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package wrote the data; upgrade this program.
        public static let newerSchema = Code("newerSchema")
        /// The lock servers are unavailable for an exclusive request; retry later.
        public static let locksUnavailable = Code("locksUnavailable")
        /// The store did not respond and may have saved the changes; retry only if that is safe.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The route's access mode does not allow the change; declare a different ``SessionAccess``.
        public static let notAllowed = Code("notAllowed")
        /// The changes were already saved; make all changes before closing the session or returning the response.
        public static let closed = Code("closed")
        /// An argument or setting is invalid; correct it as the message says.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .locksUnavailable, .busy, .conflict, .stale].contains(code)
    }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool { !isTransient && ![.storeRejected, .newerSchema, .unreadable].contains(code) }

    /// A description of the problem and its remedy.
    ///
    /// It may name values, routes and servers: it is for operators, not for visitors.
    public let message: String
    /// The reason why the session ended, if that caused the error.
    public let endReason: SessionEndReason?

    package init(_ code: Code, _ message: String, endReason: SessionEndReason? = nil) {
        self.code = code
        self.message = message
        self.endReason = endReason
    }
}

extension SessionError {
    /// The error's message.
    public var description: String { message }
}

/// The reason why a session ended.
@nonexhaustive public enum SessionEndReason: String, Hashable, Sendable, Codable {
    /// The idle or absolute timeout elapsed.
    case expired
    /// Its user signed out.
    case signedOut
    /// Its user signed out everywhere, or an operator ended all sessions of the user.
    case signedOutEverywhere
    /// A sign-in replaced the cookie, and the request still carries the previous cookie.
    case replacedBySignIn
    /// The user or an operator ended the session remotely, or the user exceeded the session limit.
    case terminated
}

extension SessionError {
    static func ended(_ reason: SessionEndReason) -> SessionError {
        let message =
            reason == .replacedBySignIn
            ? "the visitor has signed in since this page was loaded: load it again"
            : "the session has ended (\(reason.rawValue))"
        return SessionError(.ended, message, endReason: reason)
    }

    static let unconfirmedSave: SessionError = SessionError(
        .outcomeUnknown,
        "the store did not confirm the changes, and may have saved them: repeat the request if that is safe"
    )
}

extension SessionError: StorageErrorTranslation {
    package init(_ error: StorageError) {
        switch error.code {
        case .outcomeUnknown: self = .unconfirmedSave
        case .newerSchema: self.init(.newerSchema, error.message)
        case .invalidArgument: self.init(.invalidArgument, error.message)
        default:
            self.init(
                error.rejectionMessage != nil ? .storeRejected : .storeUnavailable,
                error.rejectionMessage ?? "the sessions cannot be used now: \(error)"
            )
        }
    }
}

extension SessionError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .busy: .busy
        case .conflict, .ended, .stale: .conflict
        case .outcomeUnknown: .interrupted
        default: isTransient ? .unavailable : nil
        }
    }
}
