// SPDX-License-Identifier: Apache-2.0

public import Redlock

/// Something that happened to a candidate.
@nonexhaustive(warn) public enum ElectionEvent: Sendable {
    /// It campaigns.
    case campaigning
    /// It leads from now on.
    case leading(Term)
    /// It leads no more, for this reason.
    case ended(term: FencingToken, reason: String)
    /// The term has ended, or is about to if the process is to be ended for that, and what leads is still at work.
    case overrun(term: FencingToken)
    /// Too few nodes answer to lead or to learn who does.
    case outOfTouch(reason: String)
}
