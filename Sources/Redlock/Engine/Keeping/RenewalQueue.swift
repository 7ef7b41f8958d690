// SPDX-License-Identifier: Apache-2.0

internal import HeapModule
import LockCore

/// The leases that are due for renewal, the most urgent one first.
///
/// It limits how many renewals are under way. Without a limit, a node would need longer for them than the node timeout.
/// They would fail together and be tried again together, until their leases are lost.
struct RenewalQueue {
    private struct Entry: Comparable {
        /// When the lease should be renewed at the latest.
        let latest: Instant
        let lease: HeldLease

        static func < (left: Self, right: Self) -> Bool { left.latest < right.latest }
        static func == (left: Self, right: Self) -> Bool { left.latest == right.latest }
    }

    /// One renewal may be under way for each 100 µs of the node timeout; a node needs less than 10 µs for one.
    private static let nanosecondsPerRenewal: Int64 = 100_000

    private let limit: Int
    private var waiting = Heap<Entry>()
    private var underWayCount = 0

    init(nodeTimeoutNanoseconds: Int64) {
        limit = Int(nodeTimeoutNanoseconds / Self.nanosecondsPerRenewal)
    }

    /// Whether leases wait, and there is room for enough of them to be worth a write.
    var hasRoomForWrite: Bool { !waiting.isEmpty && underWayCount <= limit / 2 }

    mutating func add(_ lease: HeldLease) {
        // Not the loss deadline itself: a long lease would wait behind short ones until it has no time left for an outage.
        let latest = lease.lossDeadline.advanced(byNanoseconds: -lease.terms.timing.ttlNanoseconds / 3)
        waiting.insert(Entry(latest: latest, lease: lease))
    }

    /// Takes the next lease out, if there is room for its renewal; it may have ended while it waited.
    mutating func takeNext() -> HeldLease? {
        underWayCount < limit ? waiting.popMin()?.lease : nil
    }

    mutating func renewalBegan() { underWayCount += 1 }

    mutating func renewalEnded() { underWayCount -= 1 }
}
