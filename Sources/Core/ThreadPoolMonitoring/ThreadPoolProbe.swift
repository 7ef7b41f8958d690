// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Measures for how long the cooperative pool of one priority has completed no job.
///
/// A heartbeat task proves progress when it runs, but it queues behind any backlog. While it is pending, progress is read from the
/// pool's queue.
package final class ThreadPoolProbe: Sendable {
    private struct State {
        var queue: JobQueue?
        var hasRunHeartbeat: Bool = false
        var snapshot: JobQueueSnapshot?
        /// Nil if no heartbeat is pending.
        var lastProgress: SuspendingClock.Instant?
    }

    private static let probes: Mutex<[UInt8: ThreadPoolProbe]> = Mutex([:])

    private let priority: TaskPriority = Task.currentPriority
    private let state: Mutex<State> = Mutex(State(queue: .current))

    /// Returns the probe for the priority of the current task.
    ///
    /// Only a job on the pool can find its queue, so the first caller on another executor waits for a heartbeat, or until it is cancelled.
    package static func current() async -> ThreadPoolProbe {
        let probe: ThreadPoolProbe = probes.withLock { probes in
            let probe: ThreadPoolProbe = probes[Task.currentPriority.rawValue] ?? ThreadPoolProbe()
            probes[probe.priority.rawValue] = probe
            return probe
        }
        while !Task.isCancelled, probe.state.withLock({ $0.queue == nil && !$0.hasRunHeartbeat }) {
            try? await Task.sleep(for: .milliseconds(5))
        }
        return probe
    }

    private init() { _ = measureStall() }

    /// False if only the heartbeat is available, so that a backlog counts as a stall.
    package var observesQueue: Bool { state.withLock { $0.queue?.snapshot != nil } }

    /// Returns the time without progress, and submits a heartbeat unless one is pending.
    package func measureStall() -> Duration {
        state.withLock { state in
            if state.lastProgress == nil {
                Task.detached(priority: priority) {
                    self.state.withLock { $0 = State(queue: .current, hasRunHeartbeat: true) }
                }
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
