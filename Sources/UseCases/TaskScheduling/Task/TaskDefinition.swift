// SPDX-License-Identifier: Apache-2.0

import Redlock

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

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
    /// In what it differs from another one, in words: `the schedule and the time limit`.
    func difference(from other: TaskDefinition) -> String {
        let parts = [
            (schedule != other.schedule, "schedule"), (delivery != other.delivery, "number of attempts"),
            (whileRunning != other.whileRunning, "rule for what is due while it runs"),
            (catchUp != other.catchUp, "rule for catching up"), (timeLimit != other.timeLimit, "time limit"),
            (jitter != other.jitter, "jitter"),
        ]
        let names = parts.filter(\.0).map { "the \($0.1)" }
        return names.count < 2
            ? names.joined() : names.dropLast().joined(separator: ", ") + " and " + names[names.count - 1]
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
