// SPDX-License-Identifier: Apache-2.0

import Redlock

extension TaskRecord {
    /// The number of runs that can wait for a task which is slower than its predecessor.
    private static let followingLimit: Int = 100

    /// Queues the run for a success of the task's predecessor, or records why it is skipped.
    mutating func follow(_ success: Occurrence, at now: UnixTime) {
        // The prefix keeps the predecessor's keys apart from those of this task's own triggers.
        let prefix: String = [.trigger, .backfill].contains(success.origin) ? "after/" : ""
        let occurrence: Occurrence = Occurrence(prefix + success.identifier, .predecessor, success.time)
        // A maintenance window only delays the run, because its predecessor was allowed to finish.
        let isSkipped: Bool = ownPause != nil || isRetired
        guard isSkipped || open.count > Self.followingLimit else {
            return open.append(RunRecord(occurrence, due: now))
        }
        let reason: Omission.Reason = isSkipped ? .paused : .overlap
        news.append(.omission(Omission(first: occurrence, last: occurrence, count: 1, reason: reason)))
    }
}
