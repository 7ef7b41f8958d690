// SPDX-License-Identifier: Apache-2.0

import FoundationSubset

/// The error for a write that was rejected because a later holder has already written.
///
/// Nothing was changed. The caller has lost the lock, and the data that it read is stale. Stop the work, and restart it
/// under a new lease if it is still needed.
public struct StaleGrantError: DescribedError, RetryableError, Hashable {
    /// The resource whose token was compared.
    public let resource: FencedResource
    /// The token of the write that was refused.
    public let token: FencingToken
    /// The highest token that the store has seen.
    public let highestToken: FencingToken

    /// True, because a new grant has a higher token.
    public var isTransient: Bool { true }

    /// Creates an error for a rejected write.
    public init(resource: FencedResource, token: FencingToken, highestToken: FencingToken) {
        self.resource = resource
        self.token = token
        self.highestToken = highestToken
    }

    /// A description with the resource and both tokens.
    public var description: String {
        "stale write to \(resource) refused: its fencing token is \(token), and \(highestToken) has written since"
    }
}
