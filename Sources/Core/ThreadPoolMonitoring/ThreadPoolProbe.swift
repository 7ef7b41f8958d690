// SPDX-License-Identifier: Apache-2.0

import Dispatch
import Synchronization

/// Measures for how long the cooperative pool of one priority has completed no job.
///
/// A heartbeat task proves progress when it runs, but it queues behind any backlog. While it is pending, samples are submitted to
/// the Dispatch queue beneath the pool, which runs them on the same threads ahead of the backlog. A sample runs between two jobs,
/// so a thread that was active since its previous sample has completed a job. A thread that is blocked or spinning takes no sample.
package final class ThreadPoolProbe: Sendable {
    private struct State {
        /// Nil if no heartbeat is pending.
        var lastProgress: SuspendingClock.Instant?
        var isSampling: Bool = false
        var activity: PoolActivity = PoolActivity(width: ThreadUsage.processorCount)

        mutating func continueSampling() -> Bool {
            isSampling = lastProgress != nil
            return isSampling
        }
    }

    private static let probes: Mutex<[UInt8: ThreadPoolProbe]> = Mutex([:])

    private let priority: TaskPriority
    private let timers: DispatchQueue = DispatchQueue(label: "redlock.thread-pool-probe")
    private let state: Mutex<State> = Mutex(State())

    /// A pool has one probe, because each would take the samples of another for progress.
    package static func shared(for priority: TaskPriority) -> ThreadPoolProbe {
        probes.withLock { probes in
            let probe: ThreadPoolProbe = probes[priority.rawValue] ?? ThreadPoolProbe(priority)
            probes[priority.rawValue] = probe
            return probe
        }
    }

    private init(_ priority: TaskPriority) { self.priority = priority }

    /// Returns the time without progress, and submits a heartbeat unless one is pending.
    package func measureStall() -> Duration {
        state.withLock { state in
            if let lastProgress = state.lastProgress { return .now - lastProgress }
            state.lastProgress = .now
            Task.detached(priority: priority) { self.state.withLock { $0 = State(isSampling: $0.isSampling) } }
            if !exchange(&state.isSampling, with: true) { scheduleSample() }
            return .zero
        }
    }

    private func scheduleSample() {
        let quality: DispatchQoS.QoSClass =
            switch priority {
            case .high...: .userInitiated
            case .medium...: .default
            case .low...: .utility
            default: .background
            }
        // A timer on the pool's own queue would wake its threads several times.
        timers.asyncAfter(deadline: .now() + .milliseconds(100)) {
            DispatchQueue.global(qos: quality).async { self.sample() }
        }
    }

    private func sample() {
        guard state.withLock({ $0.continueSampling() }) else { return }
        let (usage, peers): (ThreadUsage, [String: Int]) = (.current, ThreadUsage.waitCountsOfPeers)
        state.withLock { state in
            guard state.continueSampling() else { return }
            if state.activity.showsProgress(usage, peers: peers) { state.lastProgress = .now }
            scheduleSample()
            state.activity.sampleEnded(.current)
        }
    }
}
