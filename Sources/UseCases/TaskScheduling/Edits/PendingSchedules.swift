// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The new, restored and changed schedules of a worker's crontabs that are not yet in effect in the ledger.
struct PendingSchedules: Sendable {
    /// Since when each has been pending; heartbeats include these times, because any worker may complete the rollout.
    private(set) var since: [String: UnixTime] = [:]
    /// Those that the previous heartbeat did not put into effect.
    private(set) var delayed: Set<String> = []
    private let time: UnixTime

    init(_ tasks: [ScheduledTask], _ records: [String: TaskRecord], after previous: Self?, at now: UnixTime) {
        time = now
        for task in tasks {
            let record: TaskRecord? = records[task.name]
            guard let loaded = task.scheduledSince,
                record?.isRetired == true || record?.definition.schedule != task.definition.schedule
            else { continue }
            if let previous, previous.time < loaded, loaded <= now {
                since[task.name] = loaded
            } else if let known = previous?.since[task.name] {
                since[task.name] = known
                delayed.insert(task.name)
            } else {
                // The line may have run since its load, under a record that is now deleted.
                since[task.name] = now
            }
        }
    }
}
