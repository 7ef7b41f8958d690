// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// What there is to tell of a session, without its values.
public struct SessionStatus: Hashable, Sendable, Identifiable {
    /// What tells it from others: no secret, as it leads to no cookie.
    public let id: String
    /// Who has signed in; nil if the visitor has not.
    public let user: String?
    /// What the user knows it by; see ``Session/signIn(as:device:)``.
    public let device: String?
    /// When the user signed in, or the visitor came.
    public let created: Date
    /// When it was used last, to a twelfth of its idle timeout.
    public let lastUsed: Date
    /// When it ends if it is not used any more.
    public let expiry: Date
    /// Why it is over; nil if it is not.
    public let endReason: SessionEndReason?
    /// The names of its values, with the bytes that each takes.
    public let valueBytes: [String: Int]

    /// Nil for what is not there any more, and for a former cookie.
    init?(_ snapshot: SessionSnapshot) {
        guard let record = snapshot.record else { return nil }
        if case .renewed = record.state { return nil }
        id = snapshot.digest.text
        (user, device) = (record.user, record.device)
        (created, lastUsed, expiry) = (record.created.date, record.lastUsed.date, record.expiry.date)
        endReason = snapshot.endReason
        valueBytes = record.values.mapValues(\.utf8.count)
    }
}
