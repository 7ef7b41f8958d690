// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// How many requests of this server wait for each session.
final class WaiterCounter: Sendable {
    private let counts = Mutex<[String: Int]>([:])

    /// How many requests wait, for whichever sessions.
    var total: Int { counts.withLock { $0.values.reduce(0, +) } }

    /// - Returns: false if as many wait as may.
    func add(to lock: String, atMost limit: Int) -> Bool {
        counts.withLock { counts in
            guard counts[lock, default: 0] < limit else { return false }
            counts[lock, default: 0] += 1
            return true
        }
    }

    func remove(from lock: String) {
        counts.withLock { counts in
            counts[lock] = counts[lock].flatMap { $0 > 1 ? $0 - 1 : nil }
        }
    }
}
