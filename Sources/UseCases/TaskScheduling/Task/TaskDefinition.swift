// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
import Redlock

/// What the ledger keeps of a task, so that all workers follow the same rules: everything but the code that it runs.
package struct TaskDefinition: Hashable, Sendable, Codable {
    package var schedule: Schedule
    var delivery: Delivery
    var whileRunning: WhileRunning
    var catchUp: CatchUp
    /// How long an attempt may take, in milliseconds; nil without a limit.
    var timeLimit: Int64?
    /// The longest delay by chance, in milliseconds.
    var jitter: Int64
}

extension TaskDefinition {
    /// How long a run that was cancelled may go on before it is told that it does not end.
    var grace: Duration { whileRunning.rule == .cancelOther ? .milliseconds(whileRunning.grace) : .seconds(10) }

    /// The parts in which it differs from another one, in words.
    func differences(from other: TaskDefinition) -> [String] {
        [
            (schedule != other.schedule, "schedule"), (delivery != other.delivery, "number of attempts"),
            (whileRunning != other.whileRunning, "overlap policy"), (catchUp != other.catchUp, "catch-up policy"),
            (timeLimit != other.timeLimit, "time limit"), (jitter != other.jitter, "jitter"),
        ].filter(\.0).map(\.1)
    }

    /// Tells definitions apart, on every host and after every start.
    var digest: String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        var hash = StableHash()
        // All of it can be encoded.
        for byte in (try? encoder.encode(self)) ?? Data() { hash.combine(byte) }
        return String(hash.state, radix: 16)
    }
}
