// SPDX-License-Identifier: Apache-2.0

extension Lease: FencedGrant where Fencing == Fenced {
    /// All that is locked.
    public var fencedResources: [FencedResource] { resources.map { FencedResource($0, slot: slot) } }

    /// Until when the holder may count on the lease, as far as is known now; an extension moves it.
    public var endOfValidity: ContinuousClock.Instant? { validUntil }
}
