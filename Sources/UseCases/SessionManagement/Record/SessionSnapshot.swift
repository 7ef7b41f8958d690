// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a store knows a session by: the hash of its cookie, so that a copy of the store gives no access.
package struct SessionDigest: Hashable, Sendable {
    /// 32 hexadecimal digits.
    package let text: String

    package init(text: String) {
        self.text = text
    }
}

/// The end of all sessions of a user that are there at a moment.
///
/// A session is over if it does not know of the last one. So nothing follows from clocks, which may be set back.
package struct SessionRevocation: Hashable, Sendable {
    /// How long it is remembered: no session may live longer.
    package static let life = Duration.seconds(400 * 86_400)

    /// What tells it from all others.
    package let identifier: String
    /// When it was, for a sign-in that is under way.
    package let time: UnixTime
    /// The lock of the session in which the user asked for it, which goes on.
    package let exception: String?

    package init(identifier: String, time: UnixTime, exception: String?) {
        (self.identifier, self.time, self.exception) = (identifier, time, exception)
    }
}

/// A session as a store had it at a moment.
package struct SessionSnapshot: Sendable {
    package let digest: SessionDigest
    /// The clock of the store.
    package let now: UnixTime
    /// Nil if the store does not know the session, or no more.
    package let record: SessionRecord?
    /// The last one of the user who has the session.
    package let revocation: SessionRevocation?

    package init(digest: SessionDigest, now: UnixTime, record: SessionRecord?, revocation: SessionRevocation?) {
        (self.digest, self.now, self.record, self.revocation) = (digest, now, record, revocation)
    }

    /// Why requests cannot change the session; nil if they can.
    var endReason: SessionEndReason? {
        guard let record else { return .expired }
        if case .ended(let reason) = record.state { return reason }
        // A store may have it for longer than it lives.
        if record.expiry <= now { return .expired }
        guard let revocation, record.knownRevocation != revocation.identifier else { return nil }
        return record.lockIdentifier == revocation.exception ? nil : .signedOutEverywhere
    }

    /// Whether requests can read it: also what was there before the visitor signed in, for a moment, so that pages that are being
    /// loaded come to their end.
    var isReadable: Bool {
        guard let record, record.expiry > now else { return false }
        return endReason == nil || endReason == .replacedBySignIn
    }
}

/// What is to be kept of a session, if it is as it was read.
package struct SessionWrite: Sendable {
    /// What the decision was made with: no record for a session that comes into being, and the revocation of the user who has the
    /// session then.
    package let former: SessionSnapshot
    package let record: SessionRecord
}
