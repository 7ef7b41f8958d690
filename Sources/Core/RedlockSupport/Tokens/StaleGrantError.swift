// SPDX-License-Identifier: Apache-2.0

import FoundationSubset

/// A later holder of the resource has written already; nothing was changed.
///
/// A holder that gets this has lost the lock, even if nothing else told so: what it knows about the data is old. It ends its
/// work and, where that is still to be done, begins again under a new lease.
public struct StaleGrantError: DescribedError, RetryableError, Hashable {
    /// What the token was compared for.
    public let resource: FencedResource
    /// The token of the write that was refused.
    public let token: FencingToken
    /// The highest token that the store has seen.
    public let highestToken: FencingToken

    /// True, because a new grant has a higher token.
    public var isTransient: Bool { true }

    /// An error of a store that keeps tokens.
    public init(resource: FencedResource, token: FencingToken, highestToken: FencingToken) {
        self.resource = resource
        self.token = token
        self.highestToken = highestToken
    }

    /// What happened and why.
    public var description: String {
        "stale write to \(resource) refused: its fencing token is \(token), and \(highestToken) has written since"
    }
}
