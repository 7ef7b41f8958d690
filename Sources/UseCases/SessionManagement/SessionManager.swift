// SPDX-License-Identifier: Apache-2.0

import FencedStorage
public import Logging
public import Redlock
import Synchronization

/// Gives the requests of a service their sessions, on any number of servers.
///
/// ```swift
/// let sessions = try SessionManager(store: store, redlock: redlock)
/// let result = try await sessions.withSession(cookieHeaders: cookieHeaders) { session in
///     try session.update(.views) { $0 += 1 }
/// }
/// ```
///
/// The store refuses a change if the session is no longer as it was read; then the change is merged with what others have left. The lock
/// orders requests that need their session alone, and the store compares their fencing tokens.
public final class SessionManager: Sendable {
    /// Where the sessions are, also for looking at them.
    public let store: SessionStore

    let configuration: SessionConfiguration
    let redlock: RedlockClient?
    let runtime: Runtime
    let logger: Logger
    let cleanup: PeriodicCleanup
    let waiters = WaiterCounter()
    let retries: RetryQueue = RetryQueue()
    let eventHub = EventHub<SessionEvent>()

    /// Sessions of one service.
    ///
    /// - Parameters:
    ///   - store: where they are kept: the same for all servers, and for no other service.
    ///   - redlock: for routes that need their sessions alone; the others work without it, and while its nodes fail.
    ///   - configuration: times and limits.
    ///   - logger: takes what operators should know.
    /// - Throws: ``SessionError`` with `invalidArgument`.
    public init(
        store: SessionStore,
        redlock: RedlockClient? = nil,
        configuration: SessionConfiguration = SessionConfiguration(),
        logger: Logger? = nil
    ) throws(SessionError) {
        try configuration.validate()
        try redlock?.validate(lockTTL: configuration.lockTTL) { SessionError(.invalidArgument, $0) }
        self.store = store
        self.configuration = configuration
        self.redlock = redlock
        self.logger = logger ?? .silent
        if let redlock { store.memoryClock?.follow(redlock.runtime) }
        runtime = redlock?.runtime ?? .system
        cleanup = PeriodicCleanup(of: "ended sessions", every: .seconds(600), runtime, self.logger)
    }

    /// What requests of this server do to their sessions, from the moment at which the iteration begins.
    public var events: EventSequence<SessionEvent> { EventSequence(eventHub) }

    /// The values of headers `Set-Cookie` that have a browser forget malformed cookies.
    ///
    /// - Parameter cookieHeaders: the values of the headers `Cookie` of its request.
    public func setCookieHeaders(removingMalformedIn cookieHeaders: [String]) -> [String] {
        let cookie = configuration.cookie
        return [true, false].filter { cookie.isMalformed(ofUser: $0, in: cookieHeaders) }
            .map { cookie.headerForRemoval(ofUser: $0) }
    }

    /// Signs a user out on all devices, also where a sign-in is under way at this moment.
    ///
    /// - Parameters:
    ///   - user: as given to ``Session/signIn(as:device:)``.
    ///   - session: the session of the request that asks for it, which goes on; also if it signs the user in.
    /// - Throws: ``SessionError``, with `ended` if another device has signed this one out meanwhile; with `outcomeUnknown`, do it again.
    public func signOutEverywhere(_ user: String, except session: Session) async throws {
        let identifier = GeneratedIdentifiers.changeIdentifier(random: runtime.randomBits)
        let exception = session.state.withLock { state in
            state.ownRevocations.insert(identifier)
            // A session that begins with this request has the other one.
            return state.keptLock ?? state.record?.lockIdentifier ?? session.identifiers.lock
        }
        while true {
            let former = try await requireNoSignOutSinceStart(of: session, user)
            if try await store.revoke(user, as: identifier, except: exception, after: former) { break }
        }
        eventHub.tell(.signedOutEverywhere(user: user))
    }
}

/// What came of a request, and what its browser is to be told.
public struct SessionResult<Value> {
    /// What the handler returned.
    public let value: Value
    /// The values of headers `Set-Cookie`; empty if the browser has the right cookies.
    public let setCookieHeaders: [String]
}
