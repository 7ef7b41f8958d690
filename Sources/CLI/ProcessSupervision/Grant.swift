// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Redlock

/// What the supervisor needs to know of a lease.
package struct Grant: Sendable {
    package let ownerLabel: String
    /// Nil where there is none.
    package let fencingToken: FencingToken?
    /// Nil where it is no slot.
    package let slot: Int?
    let waited: Duration
    package let validUntil: @Sendable () -> ContinuousClock.Instant
    /// Whether it is neither lost nor released, so that it is renewed.
    package let isHeld: @Sendable () -> Bool
    /// What came of the release; nil as long as that is not known.
    package let releaseOutcome: @Sendable () -> ReleaseOutcome?
    /// Whether the lease was given up shortly before its expiry, but its release proved that there was no other holder.
    package var wasIntactAfterLoss: @Sendable () -> Bool = { false }
    /// Whether a forced release is waiting for this holder, so that the lock stays until the lease ends.
    package var isAskedToStop: @Sendable () -> Bool = { false }
    /// Has the lock released at once when the command has ended, as none was started.
    package var waiveMinimumHold: @Sendable () -> Void
    /// Says why the lock is released, for `redlock history`.
    package var planRelease: @Sendable (_ reason: String) -> Void
    /// What is held, where that is known by the grant alone.
    package var names: [String]?
    /// Variables that the command finds besides what it is told of any lock.
    package var environment: [(name: String, value: String)]
    /// Open files that the command gets.
    package var descriptors: [Int32]
    /// Is told how the command has ended, before ``commandEnded``; not if none was started.
    package var tellEnd: @Sendable (ChildEnd) -> Void = { _ in }
    /// Called for a signal that arrives after the command has ended, while the release may still wait.
    package var hurryRelease: @Sendable () -> Void = {}
    /// Why the work failed although the command may have succeeded; known after the release.
    package var lateError: @Sendable () -> (any Error)? = { nil }
    /// Opened when the command has ended.
    package let commandEnded = Gate()

    package init(
        ownerLabel: String,
        fencingToken: FencingToken?,
        slot: Int?,
        waited: Duration,
        validUntil: @escaping @Sendable () -> ContinuousClock.Instant,
        isHeld: @escaping @Sendable () -> Bool,
        releaseOutcome: @escaping @Sendable () -> ReleaseOutcome?,
        waiveMinimumHold: @escaping @Sendable () -> Void = {},
        planRelease: @escaping @Sendable (_ reason: String) -> Void = { _ in },
        names: [String]? = nil,
        environment: [(name: String, value: String)] = [],
        descriptors: [Int32] = []
    ) {
        self.ownerLabel = ownerLabel
        self.fencingToken = fencingToken
        self.slot = slot
        self.waited = waited
        self.validUntil = validUntil
        self.isHeld = isHeld
        self.releaseOutcome = releaseOutcome
        self.waiveMinimumHold = waiveMinimumHold
        self.planRelease = planRelease
        self.names = names
        self.environment = environment
        self.descriptors = descriptors
    }

    /// Hands the grant to the supervisor, and returns when the command has ended.
    package func hold(_ mailbox: Mailbox<RunEvent>) async {
        mailbox.post(.acquired(self))
        await withTaskCancellationHandler {
            await commandEnded.wait()
        } onCancel: {
            mailbox.post(.endangered)
        }
    }
}
