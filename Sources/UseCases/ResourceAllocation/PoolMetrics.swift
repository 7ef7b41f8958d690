// SPDX-License-Identifier: Apache-2.0

import Metrics
import Redlock

/// What is counted of a pool, in the names that monitoring sees.
enum PoolMetrics {
    /// How long a claim waited until its work began.
    static func waited(_ time: Duration, for pool: String) {
        Timer(label: "redlock_pool_wait_seconds", dimensions: [("pool", pool)]).recordNanoseconds(time.nanoseconds)
    }

    /// How long a claim had its units, and how many of them it did not leave clean.
    static func gaveBack(after time: Duration, uncleanCount: Int, to pool: String) {
        let dimensions = [("pool", pool)]
        Timer(label: "redlock_pool_use_seconds", dimensions: dimensions).recordNanoseconds(time.nanoseconds)
        if uncleanCount > 0 {
            Counter(label: "redlock_pool_unclean_units", dimensions: dimensions).increment(by: uncleanCount)
        }
    }

    /// A cleaner has ended with a unit.
    static func cleaned(isSuccess: Bool, in pool: String) {
        let dimensions = [("pool", pool), ("outcome", isSuccess ? "clean" : "failed")]
        Counter(label: "redlock_pool_cleanings", dimensions: dimensions).increment()
    }
}
