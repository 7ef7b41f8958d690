// SPDX-License-Identifier: Apache-2.0

package import Logging
import Synchronization

/// Stops the renewal of leases whose holder cannot run because its thread pool is blocked.
///
/// Renewals run on the event loop, so they would otherwise keep a frozen process in charge indefinitely. Each renewal submits a
/// heartbeat task to the pool, and the next one checks that it has run.
package final class StallMonitor: Sendable {
    private struct Heartbeat {
        let submitted: SuspendingClock.Instant = .now
        var wasReported: Bool = false
        var hasTimedOut: Bool = false
    }

    private let timeout: Duration
    private let logger: Logger
    /// Each priority has its own threads.
    private let priority: TaskPriority = Task.currentPriority
    private let pending: Mutex<Heartbeat?> = Mutex(nil)

    /// Monitors the pool of the current task; nil in a simulation, which has no pool.
    package init?(timeout: Duration, _ runtime: Runtime, _ logger: Logger) {
        guard runtime.executor == nil else { return nil }
        (self.timeout, self.logger) = (timeout, logger)
    }

    func permitsRenewal(of resource: String) -> Bool {
        let previous: Heartbeat? = pending.withLock { pending in
            defer { pending = pending ?? Heartbeat() }
            return pending
        }
        guard let heartbeat = previous else {
            Task.detached(priority: priority) { self.pending.withLock { $0 = nil } }
            return true
        }
        let stall: Duration = .now - heartbeat.submitted
        var metadata: Logger.Metadata { ["lock": "\(resource)", "blocked": "\(stall.briefText)"] }
        if stall >= timeout, !heartbeat.hasTimedOut {
            pending.withLock { $0?.hasTimedOut = true }
            logger.error(
                "the thread pool is blocked: renewals stop, so that another process takes over",
                metadata: metadata
            )
        } else if stall >= .seconds(1), stall < timeout, !heartbeat.wasReported {
            pending.withLock { $0?.wasReported = true }
            logger.warning(
                "the thread pool is blocked: renewals will stop after \(timeout.briefText)",
                metadata: metadata
            )
        }
        return stall < timeout
    }
}
