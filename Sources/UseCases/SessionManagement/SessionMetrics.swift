// SPDX-License-Identifier: Apache-2.0

import Metrics
import Redlock
import Synchronization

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
    static func failed(_ route: String, _ code: SessionError.Code) { failures(route, code).increment() }

    private static let registeredRoutes: Mutex<Set<String>> = Mutex([])

    /// Creates the counters of outages at zero for the first 100 routes, because monitoring sees no increase in a new series.
    static func register(_ route: String) {
        guard registeredRoutes.withLock({ $0.count < 100 && $0.insert(route).inserted }) else { return }
        let codes: [SessionError.Code] = [
            .storeUnavailable, .storeRejected, .outcomeUnknown, .locksUnavailable, .busy, .unreadable,
        ]
        for code in codes { _ = failures(route, code) }
    }

    private static func failures(_ route: String, _ code: SessionError.Code) -> Counter {
        Counter(label: "redlock_session_failures", dimensions: [("route", route), ("code", "\(code)")])
    }
}
