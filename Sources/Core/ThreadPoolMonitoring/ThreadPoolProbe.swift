// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Measures for how long the cooperative pool of one priority has completed no job.
///
/// A heartbeat task proves progress when it runs, but it queues behind any backlog. While it is pending, progress is read from the
/// pool's queue.
package final class ThreadPoolProbe: Sendable {
    private struct State {
        var queue: JobQueue?
        var snapshot: JobQueueSnapshot?
        /// Nil if no heartbeat is pending.
        var lastProgress: SuspendingClock.Instant?
    }

    private static let probes: Mutex<[UInt8: ThreadPoolProbe]> = Mutex([:])

    private let priority: TaskPriority = Task.currentPriority
    private let state: Mutex<State> = Mutex(State(queue: .current))

    /// The probe for the priority of the current task.
    package static var current: ThreadPoolProbe {
        probes.withLock { probes in
            let probe: ThreadPoolProbe = probes[Task.currentPriority.rawValue] ?? ThreadPoolProbe()
            probes[probe.priority.rawValue] = probe
            return probe
        }
    }

    /// The first heartbeat finds the queue if the caller runs on another executor.
    private init() { _ = measureStall() }

    /// Returns the time without progress, and submits a heartbeat unless one is pending.
    package func measureStall() -> Duration {
        state.withLock { state in
            if state.lastProgress == nil {
                Task.detached(priority: priority) { self.state.withLock { $0 = State(queue: .current) } }
            }
            let snapshot: JobQueueSnapshot? = state.queue?.snapshot
            let hasAdvanced: Bool = state.snapshot.flatMap { snapshot?.hasAdvanced(since: $0) } ?? false
            state.snapshot = snapshot
            if let lastProgress = state.lastProgress, !hasAdvanced { return .now - lastProgress }
            state.lastProgress = .now
            return .zero
        }
    }
}
