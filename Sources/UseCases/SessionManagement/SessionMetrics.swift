// SPDX-License-Identifier: Apache-2.0

import Metrics
import Redlock

/// What is counted of requests, in the names that monitoring sees.
enum SessionMetrics {
    /// How long a request waited until it had its session alone.
    static func waited(_ route: String, for time: Duration) {
        Timer(label: "redlock_session_wait_seconds", dimensions: [("route", route)]).recordNanoseconds(time.nanoseconds)
    }

    /// How long a request had its session alone.
    static func held(_ route: String, for time: Duration) {
        Timer(label: "redlock_session_hold_seconds", dimensions: [("route", route)]).recordNanoseconds(time.nanoseconds)
    }

    /// A request that failed because of its session.
    static func failed(_ route: String, _ code: SessionError.Code) {
        Counter(label: "redlock_session_failures", dimensions: [("route", route), ("code", "\(code)")]).increment()
    }
}
