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
        Timer(label: "redlock_pool_use_seconds", dimensions: [("pool", pool)]).recordNanoseconds(time.nanoseconds)
        if uncleanCount > 0 { uncleanUnits(pool).increment(by: uncleanCount) }
    }

    /// A cleaner has ended with a unit.
    static func cleaned(isSuccess: Bool, in pool: String) { cleanings(pool, isSuccess: isSuccess).increment() }

    /// Creates the counters at zero, because monitoring sees no increase in a new series.
    static func register(_ pool: String) {
        _ = (uncleanUnits(pool), cleanings(pool, isSuccess: true), cleanings(pool, isSuccess: false))
    }

    private static func uncleanUnits(_ pool: String) -> Counter {
        Counter(label: "redlock_pool_unclean_units", dimensions: [("pool", pool)])
    }

    private static func cleanings(_ pool: String, isSuccess: Bool) -> Counter {
        Counter(
            label: "redlock_pool_cleanings",
            dimensions: [("pool", pool), ("outcome", isSuccess ? "clean" : "failed")]
        )
    }
}
