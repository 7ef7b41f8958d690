// SPDX-License-Identifier: Apache-2.0

import Redlock

/// A shard from the admission of this coordinator to the release of its lock.
final class HeldShard: Sendable {
    let driver: SagaDriver
    private let lease: Lease<Fenced>
    private let end = AsyncStream.makeStream(of: Never.self)
    private let leaving = AtomicFlag()

    init(_ driver: SagaDriver, _ lease: Lease<Fenced>) {
        (self.driver, self.lease) = (driver, lease)
    }

    func waitUntilLeft() async { for await _ in end.stream {} }

    /// Whether new calls may begin.
    var isActive: Bool { !leaving.isSet && lease.isValid }

    /// The locks of stages stop renewing together with that of the shard.
    var stallMonitor: StallMonitor? { lease.stallMonitor }

    /// Releases the lock immediately; the calls in flight go on, and their results are logged.
    func leave(for successor: ClientIdentifier? = nil) {
        guard !leaving.isSet else { return }
        leaving.set()
        lease.planRelease(to: successor)
        end.continuation.finish()
    }
}
