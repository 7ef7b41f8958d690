// SPDX-License-Identifier: Apache-2.0

import Redlock
import TestSupport

@testable import RedlockSimulator
@testable import TaskScheduling

extension CrontabFleet {
    /// The second of the hour for which each run was scheduled.
    var startSeconds: [Int64] { starts.map { $0.occurrence.time.milliseconds / 1_000 % 3_600 } }

    /// Gives worker 1 a line for minute 3, and worker 0 an edit of its command; returns the old name.
    func beginRename() throws -> String {
        let old = "3 * * * * tool x"
        try load(old, on: 1)
        wait(10)
        _ = try deploy([old + " -a"])
        return try entries(old)[0].name
    }

    /// Loads each version in turn, and returns the names of their first tasks.
    func deploy(_ versions: some Sequence<String>) throws -> [String] {
        try versions.compactMap { text in
            try load(text, on: 0)
            wait(20)
            return try entries(text).first?.name
        }
    }

    /// The reason of each entry in the history; nil for a run.
    func omissions(of task: String) throws -> [Omission.Reason?] {
        try ask {
            try await $0.account(of: task, in: "s", limit: 9)
        }.map { if case .omission(let omission) = $0 { omission.reason } else { nil } }
    }

    @discardableResult
    func ask<Value: Sendable>(_ body: @escaping @Sendable (ScheduleLedger) async throws -> Value) throws
        -> Value
    {
        let answer = Shared<Value?>(nil)
        operate {
            let value = try await body(self.ledger)
            answer.change { $0 = value }
        }
        guard let value = answer.value else { throw ScheduleError(.invalidArgument, "\(violations)") }
        return value
    }
}
