// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The times and limits of sessions; all servers of a service should agree on them.
public struct SessionConfiguration: Hashable, Sendable {
    /// After which time without a request a session ends; 30 minutes by default.
    ///
    /// A request that changes nothing writes down that it was there when a twelfth of the time is over, and not each time.
    public var idleTimeout: Duration = .seconds(30 * 60)

    /// How long a session lives at most, however much it is used; 12 hours by default, 400 days at most.
    public var absoluteTimeout: Duration = .seconds(12 * 3_600)

    /// How long requests that are under way may go on with the former cookie after a renewal, or read with it after the visitor has
    /// signed in; 30 s by default.
    public var formerCookieGracePeriod: Duration = .seconds(30)

    /// How many sessions a user can have, of which the newest stay; nil for any number, the default.
    public var maximumSessionsPerUser: Int?

    /// How many bytes the values of a session may take as JSON; 64 KiB by default.
    public var maximumValueBytes = 64 * 1024

    /// The cookie that browsers keep.
    public var cookie = SessionCookie()

    /// How long the lock of a session outlives a server that died; 5 s by default.
    public var lockTTL: Duration = .seconds(5)

    /// The defaults.
    public init() {}

    /// Creates settings in which each omitted argument keeps its default.
    public init(
        idleTimeout: Duration? = nil,
        absoluteTimeout: Duration? = nil,
        formerCookieGracePeriod: Duration? = nil,
        maximumSessionsPerUser: Int? = nil,
        maximumValueBytes: Int? = nil,
        cookie: SessionCookie? = nil,
        lockTTL: Duration? = nil
    ) {
        if let idleTimeout { self.idleTimeout = idleTimeout }
        if let absoluteTimeout { self.absoluteTimeout = absoluteTimeout }
        if let formerCookieGracePeriod { self.formerCookieGracePeriod = formerCookieGracePeriod }
        self.maximumSessionsPerUser = maximumSessionsPerUser
        if let maximumValueBytes { self.maximumValueBytes = maximumValueBytes }
        if let cookie { self.cookie = cookie }
        if let lockTTL { self.lockTTL = lockTTL }
    }

    func validate() throws(SessionError) {
        func require(_ condition: Bool, _ message: String) throws(SessionError) {
            guard condition else { throw SessionError(.invalidArgument, message) }
        }
        try require(idleTimeout >= .seconds(1), "the idle timeout must be at least 1 s")
        try require(absoluteTimeout >= idleTimeout, "the absolute timeout must not be shorter than the idle timeout")
        try require(absoluteTimeout <= SessionRevocation.life, "sessions live for 400 days at most")
        try require(formerCookieGracePeriod >= .zero, "the grace period of a former cookie must not be negative")
        try require(maximumSessionsPerUser ?? 1 >= 1, "maximumSessionsPerUser must be at least 1")
        try require(maximumValueBytes > 0, "the maximum session size must be positive")
        try cookie.validate()
    }
}
