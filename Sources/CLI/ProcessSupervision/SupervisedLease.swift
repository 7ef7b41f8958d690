// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The part of a lease that the supervisor of a job uses; `Lease` documents the members.
package protocol SupervisedLease: Sendable {
    var ownerLabel: String { get }
    /// The fencing token, or nil if the lease has none.
    var token: FencingToken? { get }
    var slot: Int? { get }
    var validUntil: ContinuousClock.Instant { get }
    var isValid: Bool { get }
    var releaseOutcome: ReleaseOutcome? { get }
    var wasIntactAfterLoss: Bool { get }
    var isAskedToStop: Bool { get }
    func setCanStop(_ canStop: Bool)
    func waiveMinimumHold()
    func planRelease(to client: ClientIdentifier?, because reason: String?)
}

extension Lease: SupervisedLease {
    package var token: FencingToken? { (self as? Lease<Fenced>)?.fencingToken }
}

/// A deadline for a job whose lock, if it has one, is managed and released by other code.
package struct JobDeadline: SupervisedLease {
    package let ownerLabel: String
    package let token: FencingToken?
    package let slot: Int?
    private let deadline: @Sendable () -> ContinuousClock.Instant

    package init(
        ownerLabel: String,
        token: FencingToken?,
        slot: Int?,
        deadline: @escaping @Sendable () -> ContinuousClock.Instant
    ) {
        self.ownerLabel = ownerLabel
        self.token = token
        self.slot = slot
        self.deadline = deadline
    }

    package var validUntil: ContinuousClock.Instant { deadline() }
    package var isValid: Bool { validUntil > .now }
    package var releaseOutcome: ReleaseOutcome? { nil }
    package var wasIntactAfterLoss: Bool { false }
    package var isAskedToStop: Bool { false }
    package func setCanStop(_ canStop: Bool) {}
    package func waiveMinimumHold() {}
    package func planRelease(to client: ClientIdentifier?, because reason: String?) {}
}
