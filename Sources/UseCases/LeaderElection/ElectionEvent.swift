// SPDX-License-Identifier: Apache-2.0

public import Redlock

/// An event in a candidate's campaign.
@nonexhaustive(warn) public enum ElectionEvent: Sendable {
    /// The candidate started campaigning.
    case campaigning
    /// The candidate became the leader.
    case leading(Term)
    /// The candidate's term ended for the given reason.
    case ended(term: FencingToken, reason: String)
    /// The leader's work is still running after its term ended, or just before `abortOnOverrun` aborts the process.
    case overrun(term: FencingToken)
    /// Too few nodes respond to lead or to determine the leader.
    case outOfTouch(reason: String)
}
