// SPDX-License-Identifier: Apache-2.0

/// The result of one check of a server or a store.
@nonexhaustive(warn) public enum CheckVerdict: String, Hashable, Sendable {
    /// The requirement holds.
    case pass
    /// The requirement does not hold.
    case fail
    /// The server does not reveal whether it holds.
    case unknown
}
