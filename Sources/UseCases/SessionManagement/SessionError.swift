// SPDX-License-Identifier: Apache-2.0

package import FencedStorage
import FoundationSubset
public import RedlockSupport

/// Why a request could not use its session, or not change it.
///
/// Nothing of the request's changes is kept then, but for what `close()` has kept before, and unless the code is `outcomeUnknown`.
public struct SessionError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The session is over.
        ///
        /// ``SessionError/endReason`` tells why. A browser with its new cookie may try again.
        public static let ended = Code("ended")
        /// Another request has changed the same values meanwhile; the request may succeed when it is made again.
        public static let conflict = Code("conflict")
        /// Others have the session alone for longer than the request may wait.
        public static let busy = Code("busy")
        /// The request had the session alone, and has no more: another request has come after it.
        public static let stale = Code("stale")
        /// The values would take more room than they may.
        public static let tooLarge = Code("tooLarge")
        /// What was kept under a key is not of the type that the key has now.
        public static let unreadable = Code("unreadable")
        /// The cookie is none that this package gives out.
        public static let malformedCookie = Code("malformedCookie")
        /// The route is for users who are signed in.
        public static let notSignedIn = Code("notSignedIn")
        /// The request does not bring the token of its session, so that another site may have sent it.
        public static let invalidCSRFToken = Code("invalidCSRFToken")
        /// The store cannot be used; nothing was changed.
        public static let storeUnavailable = Code("storeUnavailable")
        /// The store rejected the request, and a retry cannot help: a constraint, an encoding, a privilege or a full disk.
        public static let storeRejected: Code = Code("storeRejected")
        /// A newer version of this package has written what was to be read: update this program.
        public static let newerSchema = Code("newerSchema")
        /// Too few lock nodes can be used for a request that needs its session alone.
        public static let locksUnavailable = Code("locksUnavailable")
        /// The store did not answer, and may have kept the changes: look before the request is made again.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The access that the route declares does not allow it.
        public static let notAllowed = Code("notAllowed")
        /// The changes of the request were kept already.
        public static let closed = Code("closed")
        /// An argument or a setting cannot be used.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool {
        [.storeUnavailable, .outcomeUnknown, .locksUnavailable, .busy, .conflict, .stale].contains(code)
    }

    /// What happened, and what to do.
    ///
    /// It may name values, routes and servers: it is for operators, not for visitors.
    public let message: String
    /// Why the session is over, where the error is about that.
    public let endReason: SessionEndReason?

    package init(_ code: Code, _ message: String, endReason: SessionEndReason? = nil) {
        self.code = code
        self.message = message
        self.endReason = endReason
    }
}

extension SessionError {
    /// What happened, and what to do.
    public var description: String { message }
}

/// Why a session is over.
@nonexhaustive public enum SessionEndReason: String, Hashable, Sendable, Codable {
    /// It was not used for too long, or it reached its longest life.
    case expired
    /// Its user signed out.
    case signedOut
    /// Its user signed out everywhere, or an operator ended all sessions of the user.
    case signedOutEverywhere
    /// The visitor has signed in, which gave the browser another cookie. A page that was loaded before has the old one.
    case replacedBySignIn
    /// The user has ended it from another device, an operator has, or the user has signed in on too many others.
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
                error.rejection != nil ? .storeRejected : .storeUnavailable,
                error.rejection ?? "the sessions cannot be used now: \(error)"
            )
        }
    }
}
