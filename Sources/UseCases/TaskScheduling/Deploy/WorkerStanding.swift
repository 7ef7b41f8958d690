// SPDX-License-Identifier: Apache-2.0

/// A worker's recent contact with the ledger and the lock servers, which decides whether it keeps or takes a home.
struct WorkerStanding {
    private let timeout: Duration
    private var lastCheck: ContinuousClock.Instant
    private var lastInterruption: ContinuousClock.Instant?
    private var locksLostSince: ContinuousClock.Instant?

    /// - Parameter timeout: The silence after which a worker counts as dead.
    init(timeout: Duration, at now: ContinuousClock.Instant) {
        self.timeout = timeout
        lastCheck = now
    }

    /// Whether the lock servers have been unusable for so long that another worker should take this one's crontabs.
    var lacksLocks: Bool { locksLostSince.map { lastCheck - $0 >= timeout } == true }

    /// Whether the other workers have had time to return from the last outage that this worker has seen.
    var isSteady: Bool { locksLostSince == nil && lastInterruption.map { lastCheck - $0 >= timeout } != false }

    /// Records a successful heartbeat.
    mutating func record(hasLocks: Bool, at now: ContinuousClock.Instant) {
        if now - lastCheck > timeout * 0.6 || !hasLocks { lastInterruption = now }
        locksLostSince = hasLocks ? nil : locksLostSince ?? now
        lastCheck = now
    }
}
