// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
import Redlock

/// The schedule and policies of a task, which the ledger stores so that all workers follow the same rules.
package struct TaskDefinition: Hashable, Sendable, Codable {
    package var schedule: Schedule
    var delivery: Delivery
    var whileRunning: WhileRunning
    var catchUp: CatchUp
    /// The time limit of an attempt in milliseconds, or nil if there is none.
    var timeLimit: Int64?
    /// The maximum jitter in milliseconds.
    var jitter: Int64
    /// The name of an ordinary lock that each run holds.
    var lock: String?
    /// The tag that a worker needs, or ``anyWorker``.
    var placement: String?
    /// The name of the task after each of whose successes this task runs.
    var predecessor: String?
}

extension TaskDefinition {
    /// The placement of a task that every worker may start, even if its crontab has a home.
    static let anyWorker: String = "any"

    /// The tag that a worker needs to start the task.
    var tag: String? { placement == Self.anyWorker ? nil : placement }

    /// The time that a cancelled run has to stop before it is reported as an overrun.
    var grace: Duration { whileRunning.rule == .cancelOther ? .milliseconds(whileRunning.grace) : .seconds(10) }

    /// Returns readable names of the settings that differ from another definition.
    func differences(from other: TaskDefinition) -> [String] {
        [
            (schedule != other.schedule, "schedule"), (delivery != other.delivery, "number of attempts"),
            (whileRunning != other.whileRunning, "overlap policy"), (catchUp != other.catchUp, "catch-up policy"),
            (timeLimit != other.timeLimit, "time limit"), (jitter != other.jitter, "jitter"),
            (lock != other.lock, "lock"), (placement != other.placement, "tag"),
            (predecessor != other.predecessor, "predecessor"),
        ].filter(\.0).map(\.1)
    }

    /// A hash of the definition that is stable across hosts and restarts.
    var digest: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        var hash = StableHash()
        // Encoding cannot fail for these types.
        for byte in (try? encoder.encode(self)) ?? Data() { hash.combine(byte) }
        return String(hash.state, radix: 16)
    }
}
