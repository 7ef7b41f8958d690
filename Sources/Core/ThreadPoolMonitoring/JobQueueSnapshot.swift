// SPDX-License-Identifier: Apache-2.0

/// The state of a FIFO queue that admits a limited number of jobs at a time.
struct JobQueueSnapshot {
    /// The address of the oldest job that awaits admission, or 0.
    let head: UInt64
    /// The number of admitted jobs, plus a constant.
    let occupancy: UInt64

    /// Whether a job has completed; submissions neither replace the head nor lower the occupancy.
    ///
    /// Under CPU affinity, the queue is wider than the pool and admits jobs in batches, between which only the occupancy changes.
    func hasAdvanced(since earlier: JobQueueSnapshot) -> Bool {
        earlier.head != 0 && head != earlier.head || occupancy < earlier.occupancy
    }
}
