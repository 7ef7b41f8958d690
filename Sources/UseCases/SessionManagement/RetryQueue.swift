// SPDX-License-Identifier: Apache-2.0

import DequeModule
import Synchronization

/// Lets the requests of this server that have lost a race for one session retry one at a time.
///
/// Otherwise each round of retries has one winner, and their number grows with the square of the requests. A turn guarantees
/// nothing: the store still compares versions.
final class RetryQueue: Sendable {
    /// A session has an entry while a request has its turn.
    private let waiters: Mutex<[SessionDigest: Deque<CheckedContinuation<Bool, Never>>]> = Mutex([:])

    /// Waits for the earlier requests, and returns whether the caller has the turn and must call ``leave(_:releasingAll:)``.
    func enter(_ session: SessionDigest) async -> Bool {
        await withCheckedContinuation { continuation in
            let isFirst: Bool = waiters.withLock { waiters in
                guard waiters[session]?.append(continuation) == nil else { return false }
                waiters[session] = []
                return true
            }
            if isFirst { continuation.resume(returning: true) }
        }
    }

    /// - Parameter releasingAll: true if the store has failed, so that the others do not await its timeout one after the other.
    func leave(_ session: SessionDigest, releasingAll: Bool) {
        let woken: [CheckedContinuation<Bool, Never>] = waiters.withLock { waiters in
            if !releasingAll, let next = waiters[session]?.popFirst() { return [next] }
            return Array(waiters.removeValue(forKey: session) ?? [])
        }
        for waiter in woken { waiter.resume(returning: !releasingAll) }
    }
}
