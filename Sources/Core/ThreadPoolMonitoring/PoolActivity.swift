// SPDX-License-Identifier: Apache-2.0

/// Decides from samples of a pool's threads whether jobs are completing.
struct PoolActivity {
    private let width: Int
    private var lastUsage: [Int: ThreadUsage] = [:]
    /// The wait count of each thread when it was first seen since the last progress.
    private var baseline: [String: Int] = [:]

    /// - Parameter width: the number of jobs that the pool runs concurrently.
    init(width: Int) { self.width = width }

    /// - Parameters:
    ///   - usage: that of the thread that runs the sample.
    ///   - peers: the wait counts of the pool's threads, and of any that they have started.
    mutating func showsProgress(_ usage: ThreadUsage, peers: [String: Int]) -> Bool {
        let earlier: ThreadUsage = lastUsage[usage.thread] ?? ThreadUsage(thread: usage.thread)
        baseline.merge(peers) { first, _ in first }
        let hasComputed: Bool = usage.processorTime - earlier.processorTime > .milliseconds(10)
        // An idle thread waits once, for its next sample, but Dispatch also wakes it to dispose of timers. More waits therefore count
        // only if too few threads are inactive for the pool to be blocked, or if enough are active to fill it.
        let inactiveCount: Int = peers.count { baseline[$0] == $1 }
        let isPoolActive: Bool = inactiveCount < width || peers.count - inactiveCount >= max(2, width)
        let hasWaited: Bool = usage.waitCount - earlier.waitCount > 1 && isPoolActive
        if hasComputed || hasWaited { baseline = peers }
        return hasComputed || hasWaited
    }

    mutating func sampleEnded(_ usage: ThreadUsage) { lastUsage[usage.thread] = usage }
}
