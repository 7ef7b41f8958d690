// SPDX-License-Identifier: Apache-2.0

import PlatformLibc
import Synchronization

/// Submits heartbeat tasks to the cooperative pool of one priority, and feeds a ``StallDetector``.
final class Heartbeat: Sendable {
    private static let shared: Mutex<[UInt8: Heartbeat]> = Mutex([:])

    private let priority: TaskPriority = Task.currentPriority
    private let start: SuspendingClock.Instant = .now
    private let detector: Mutex<StallDetector> = Mutex(StallDetector())

    /// The heartbeat for the priority of the current task.
    static var current: Heartbeat {
        shared.withLock { shared in
            let heartbeat: Heartbeat = shared[Task.currentPriority.rawValue] ?? Heartbeat()
            shared[heartbeat.priority.rawValue] = heartbeat
            return heartbeat
        }
    }

    /// Returns the time without progress, and submits a heartbeat unless one is pending.
    func measureStall() -> Duration {
        detector.withLock { detector in
            if detector.needsHeartbeat {
                Task.detached(priority: priority) { self.detector.withLock { $0.heartbeatRan() } }
            }
            var cpuTime: timespec = timespec()
            clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpuTime)
            return detector.stall(
                at: StallDetector.Sample(
                    time: .now - start,
                    cpuTime: .seconds(cpuTime.tv_sec) + .nanoseconds(cpuTime.tv_nsec)
                )
            )
        }
    }
}
