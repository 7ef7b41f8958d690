// SPDX-License-Identifier: Apache-2.0

import Redlock
import Synchronization

extension Session {
    /// ``SessionStatus/id`` of the session, as it was when the request began; nil for a visitor without a session.
    public var id: SessionStatus.ID? { state.withLock { $0.found?.snapshot.digest.text } }

    /// Who has signed in; nil for a visitor who has not.
    public var user: String? {
        state.withLock { state in
            if case .signIn(let user, _) = state.changes.transition { return user }
            // The former cookie of a user who has signed in again may have been stolen.
            return state.found?.snapshot.endReason == nil ? state.record?.user : nil
        }
    }

    /// Who has signed in.
    ///
    /// - Throws: ``SessionError`` with `notSignedIn`, which tells why a former session is over.
    public func requireUser() throws(SessionError) -> String {
        if let user { return user }
        let reason = endReason
        let end = reason.map { ": the session has ended (\($0.rawValue))" } ?? ""
        throw SessionError(.notSignedIn, "sign in first" + end, endReason: reason)
    }

    /// Has the visitor be signed in as a user from the end of this request.
    ///
    /// The browser gets a new cookie. The former one never leads to the user: it may have been planted by another site, or stolen. It
    /// reads what was there before for a moment, and changes nothing any more. The values stay; but if another user was signed in, the
    /// session has only what the handler sets after this.
    ///
    /// - Parameters:
    ///   - user: the name or number of the user, 1 to 512 bytes without control characters.
    ///   - device: what the user knows this session by in a list, such as the name of the browser; 200 characters of it are kept.
    /// - Throws: ``SessionError``, as ``set(_:to:)``.
    public func signIn(as user: String, device: String? = nil) throws(SessionError) {
        guard (1...512).contains(user.utf8.count) else {
            throw SessionError(.invalidArgument, "the name of a user must have 1 to 512 bytes, not \(user.utf8.count)")
        }
        guard !user.containsControlCharacters else {
            throw SessionError(.invalidArgument, "the name of a user must have no control characters")
        }
        try change(isSignIn: true) { state in
            if let former = state.record?.user, !former.hasSameBytes(as: user) {
                state.changes = SessionChanges(startsAnew: true)
            }
            state.changes.transition = .signIn(user: user, device: device?.printable())
        }
    }

    /// Ends the session with this request, whatever others do with it at the same moment.
    ///
    /// The sign-out is saved even if the handler throws. What the handler sets after it is for the visitor who goes on.
    ///
    /// - Throws: ``SessionError``, as ``set(_:to:)``.
    public func signOut() throws(SessionError) {
        try change { state in
            state.changes = SessionChanges(transition: .signOut, startsAnew: true)
            state.signOutCount += 1
        }
    }

    /// Gives the browser a new cookie for the same session.
    ///
    /// Requests that are under way with the former cookie go on in the session, and so does whatever else has that cookie. After a
    /// change of the password, call ``signIn(as:device:)`` again, which shuts all others out. Of requests that renew at the same
    /// moment, one does it, and the browser gets that cookie from all of them.
    ///
    /// - Throws: ``SessionError``, as ``set(_:to:)``.
    public func renew() throws(SessionError) {
        try change { state in
            // A session that begins, or is signed in to, has a new cookie anyway.
            if state.changes.transition == nil, state.found != nil { state.changes.transition = .renew }
        }
    }

    // MARK: Forgery

    /// What forms of this session send back, so that no other site can send them in the name of the user.
    ///
    /// It stays until the user signs in or out.
    ///
    /// - Throws: ``SessionError`` with `notAllowed` if the visitor has no session, and the route must not begin one.
    public var csrfToken: String {
        get throws(SessionError) {
            let kept = state.withLock { state -> String? in
                if case .signIn = state.changes.transition { return identifiers.csrfToken }
                return state.record?.csrfToken
            }
            if let kept { return kept }
            try change { $0.changes.needsSession = true }
            return identifiers.csrfToken
        }
    }

    /// Refuses a request that does not bring the token of its session.
    ///
    /// - Parameter token: what the form sent back; nil if it sent none.
    /// - Throws: ``SessionError`` with `invalidCSRFToken`.
    public func requireCSRFToken(_ token: String?) throws(SessionError) {
        let expected = state.withLock { $0.found?.snapshot.record?.csrfToken }
        // All bytes are looked at, so that the time tells nothing of where they differ.
        guard let expected, let token, expected.utf8.count == token.utf8.count,
            zip(expected.utf8, token.utf8).reduce(0, { $0 | ($1.0 ^ $1.1) }) == 0
        else {
            throw SessionError(.invalidCSRFToken, "the CSRF token does not match this session: reload the page")
        }
    }
}
