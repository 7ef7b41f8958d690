// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The session that a cookie leads to.
struct FoundSession: Sendable {
    let secret: SessionSecret
    private(set) var snapshot: SessionSnapshot
    /// Whether it was renewed since its browser got the cookie that the request has.
    var isForwarded = false
    /// Whether its browser should have another cookie by now, and still shows the former one.
    var isCookieDue = false
    /// What a session has from its beginning: that of a visitor who has signed in already, and does so again.
    var inheritedValues: [String: String] = [:]

    /// The same for requests whose cookie was replaced by a sign-in: what a user had is for no other cookie, but for that of the same
    /// user who signs in again.
    var withoutValuesOfFormerUser: FoundSession {
        guard snapshot.endReason == .replacedBySignIn, var record = snapshot.record, record.user != nil else {
            return self
        }
        var session = self
        session.inheritedValues = record.values
        record.values = [:]
        return session.with(record)
    }

    /// The same for a request that has found the session before: its browser has the cookie from then.
    func followingOn(from former: FoundSession) -> FoundSession {
        var session = self
        session.isForwarded = isForwarded || former.isForwarded
        session.isCookieDue = isCookieDue || former.isCookieDue
        session.inheritedValues = former.inheritedValues
        return session
    }

    /// The same after some time, as far as is known: what follows from the clock counts from now, and not from the read.
    func later(by time: Duration) -> FoundSession {
        with(
            SessionSnapshot(
                digest: snapshot.digest,
                now: snapshot.now + time,
                record: snapshot.record,
                revocation: snapshot.revocation
            )
        )
    }

    /// The same session with another record.
    func with(_ record: SessionRecord) -> FoundSession {
        with(
            SessionSnapshot(
                digest: snapshot.digest,
                now: snapshot.now,
                record: record,
                revocation: snapshot.revocation
            )
        )
    }

    /// The same session with another snapshot.
    func with(_ snapshot: SessionSnapshot) -> FoundSession {
        var session = self
        session.snapshot = snapshot
        return session
    }
}
