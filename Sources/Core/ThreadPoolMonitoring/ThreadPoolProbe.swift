// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Measures for how long the cooperative pool of one priority has completed no job.
///
/// A heartbeat task proves progress when it runs, but it queues behind any backlog. While it is pending, progress is read from the
/// pool's queue and from the tasks that its threads run.
package final class ThreadPoolProbe: Sendable {
    private struct State {
        var queue: JobQueue?
        var runningTasks: RunningTasks?
        var hasRunHeartbeat: Bool = false
        var snapshot: JobQueueSnapshot?
        /// Nil if no heartbeat is pending.
        var lastProgress: SuspendingClock.Instant?
        var sample: (tasks: Set<UInt32>, time: SuspendingClock.Instant)?

        /// Returns whether a task has left its thread since the last sample, which renewals share because it costs system calls.
        mutating func sampleTasks() -> Bool {
            if let sample, .now - sample.time < .milliseconds(100) { return false }
            guard let tasks = runningTasks?.snapshot else { return false }
            return exchange(&sample, with: (tasks, .now))?.tasks.isSubset(of: tasks) == false
        }
    }

    private static let probes: Mutex<[UInt8: ThreadPoolProbe]> = Mutex([:])

    private let priority: TaskPriority = Task.currentPriority
    private let state: Mutex<State> = Mutex(State(queue: .current, runningTasks: RunningTasks()))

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

    /// What this system lets the probe observe, for the log.
    package var evidence: String {
        state.withLock { state in
            let sources: [String?] = [
                state.queue?.snapshot.map { _ in "job queue" }, state.sample.map { _ in "running tasks" },
            ]
            let text: String = sources.compactMap(\.self).joined(separator: ", ")
            return text.isEmpty ? "heartbeat only" : text
        }
    }

    /// Returns the time without progress, and submits a heartbeat unless one is pending.
    package func measureStall() -> Duration {
        state.withLock { state in
            if state.lastProgress == nil {
                Task.detached(priority: priority) {
                    let tasks: RunningTasks? = RunningTasks()
                    self.state.withLock {
                        $0 = State(queue: .current, runningTasks: tasks, hasRunHeartbeat: true, sample: $0.sample)
                    }
                }
            }
            let snapshot: JobQueueSnapshot? = state.queue?.snapshot
            let hasAdvanced: Bool = state.snapshot.flatMap { snapshot?.hasAdvanced(since: $0) } ?? false
            state.snapshot = snapshot
            if !state.sampleTasks(), !hasAdvanced, let lastProgress = state.lastProgress { return .now - lastProgress }
            state.lastProgress = .now
            return .zero
        }
    }
}
