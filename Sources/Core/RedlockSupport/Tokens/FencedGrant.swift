// SPDX-License-Identifier: Apache-2.0

/// A grant that a store can tell from an earlier one: what was locked, and the fencing token of the grant.
///
/// An exclusive lease is one, however it was obtained; a shared lease has no token and is none, by its type. A service that
/// is told the token by another, for example in a header, makes a ``ReceivedGrant`` of it.
public protocol FencedGrant: Sendable {
    /// What the token is compared for.
    ///
    /// Where several resources were locked at once, the token is that of each, and a store compares it for all of them.
    var fencedResources: [FencedResource] { get }

    /// The number of the grant.
    var fencingToken: FencingToken { get }

    /// Until when the holder may count on the grant, as far as is known now; nil if that is not known here.
    ///
    /// A store with limits of time lets no transaction go on beyond it.
    var endOfValidity: ContinuousClock.Instant? { get }
}

extension FencedGrant {
    /// Not known.
    public var endOfValidity: ContinuousClock.Instant? { nil }
}

/// A grant of another holder, in whose name something is written.
public struct ReceivedGrant: FencedGrant, Hashable {
    /// What the token is compared for.
    public let resource: FencedResource
    /// The number of the grant.
    public let fencingToken: FencingToken

    /// The resource alone.
    public var fencedResources: [FencedResource] { [resource] }

    /// The grant of one resource.
    public init(_ resource: FencedResource, _ fencingToken: FencingToken) {
        self.resource = resource
        self.fencingToken = fencingToken
    }
}
