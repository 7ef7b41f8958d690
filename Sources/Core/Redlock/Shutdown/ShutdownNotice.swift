// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Tells the module services of a client that it has begun to shut down, and keeps the grace that they share.
final class ShutdownNotice: Sendable {
    enum Cause {
        /// The client's service group is shutting down gracefully.
        case serviceGroup
        /// The application has shut down the client alone, or has cancelled it.
        case request
    }

    private struct State {
        var cause: Cause?
        var periods: [GracePeriod] = []
        var graceEnd: ContinuousClock.Instant?
    }

    private let state: Mutex<State> = Mutex(State())

    /// The cause of the shutdown; nil until it has begun.
    var cause: Cause? { state.withLock { $0.cause } }

    /// Returns the time until work that is told to stop now must be cancelled; the first call begins the grace.
    ///
    /// The grace bounds the whole shutdown, so its last part is reserved for recording results and releasing locks. A
    /// group stops its services one after another, and each whose turn comes in that part gets a tenth of it. A shutdown
    /// that comes much later is that of another group.
    func timeForWork(within grace: Duration, at now: ContinuousClock.Instant) -> Duration {
        let reserve: Duration = min(grace / 3, .seconds(2))
        return state.withLock { state in
            let end: ContinuousClock.Instant = state.graceEnd.flatMap { now < $0 + grace ? $0 : nil } ?? now + grace
            state.graceEnd = end
            return max(end - reserve - now, reserve / 10)
        }
    }

    /// Begins the period when the shutdown begins, or immediately if it has begun already.
    func add(_ period: GracePeriod) {
        let hasBegun: Bool = state.withLock { state in
            state.periods.append(period)
            return state.cause != nil
        }
        if hasBegun { period.begin() }
    }

    func remove(_ period: GracePeriod) { state.withLock { $0.periods.removeAll { $0 === period } } }

    func post(_ cause: Cause) {
        let periods: [GracePeriod] = state.withLock { state in
            state.cause = state.cause ?? cause
            return state.periods
        }
        for period in periods { period.begin() }
    }
}
