// SPDX-License-Identifier: Apache-2.0

/// A lock grant with a fencing token, which lets a store reject stale writes.
///
/// Exclusive leases conform; shared leases have no token and do not. A service that receives a token from another, for
/// example in a header, wraps it in a ``ReceivedGrant``.
public protocol FencedGrant: Sendable {
    /// The resources to which the token applies.
    ///
    /// Where several resources were locked at once, the token is that of each, and a store compares it for all of them.
    var fencedResources: [FencedResource] { get }

    /// The fencing token of the grant.
    var fencingToken: FencingToken { get }

    /// The instant at which the grant expires unless it is extended; nil if unknown.
    ///
    /// A store with time limits lets no transaction run beyond it.
    var endOfValidity: ContinuousClock.Instant? { get }
}

extension FencedGrant {
    /// Nil by default, because the expiry is unknown.
    public var endOfValidity: ContinuousClock.Instant? { nil }
}

/// A grant received from another holder, on whose behalf the caller writes.
public struct ReceivedGrant: FencedGrant, Hashable {
    /// The resource to which the token applies.
    public let resource: FencedResource
    /// The fencing token of the grant.
    public let fencingToken: FencingToken

    /// An array that contains only ``resource``.
    public var fencedResources: [FencedResource] { [resource] }

    /// Creates a grant for one resource.
    public init(_ resource: FencedResource, _ fencingToken: FencingToken) {
        self.resource = resource
        self.fencingToken = fencingToken
    }
}
