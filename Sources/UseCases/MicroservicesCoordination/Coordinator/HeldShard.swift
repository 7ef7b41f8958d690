// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A shard from the admission of this coordinator to the release of its lock.
final class HeldShard: Sendable {
    let driver: SagaDriver
    /// Set once the releases that its completed sagas lack have been sent.
    let isSwept: AtomicFlag = AtomicFlag()
    private let lease: Lease<Fenced>
    private let inbox = AsyncStream.makeStream(of: (record: SagaRecord, readAt: UnixTime).self)
    private let leaving = AtomicFlag()

    init(_ driver: SagaDriver, _ lease: Lease<Fenced>) {
        (self.driver, self.lease) = (driver, lease)
    }

    /// The sagas to drive, until the shard is left.
    var sagas: AsyncStream<(record: SagaRecord, readAt: UnixTime)> { inbox.stream }

    /// Whether new calls may begin.
    var isActive: Bool { !leaving.isSet && lease.isValid }

    /// The locks of stages stop renewing together with that of the shard.
    var stallMonitor: StallMonitor? { lease.stallMonitor }

    /// - Returns: false if the shard takes no more sagas.
    func take(_ record: SagaRecord, readAt time: UnixTime) -> Bool {
        if case .enqueued = inbox.continuation.yield((record, time)) { true } else { false }
    }

    /// Lets the calls that are under way end and be logged; then the lock is released.
    func leave(for successor: ClientIdentifier? = nil) {
        guard !leaving.isSet else { return }
        leaving.set()
        lease.planRelease(to: successor)
        inbox.continuation.finish()
    }
}
