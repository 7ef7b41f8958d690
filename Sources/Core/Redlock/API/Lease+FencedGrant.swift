// SPDX-License-Identifier: Apache-2.0

extension Lease: FencedGrant where Fencing == Fenced {
    /// The resources that the lease locks.
    public var fencedResources: [FencedResource] { resources.map { FencedResource($0, slot: slot) } }

    /// The instant at which the lease expires unless it is extended.
    public var endOfValidity: ContinuousClock.Instant? { validUntil }
}
