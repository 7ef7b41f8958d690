// SPDX-License-Identifier: Apache-2.0

import Foundation
import TaskScheduling

/// What came of the wish to run a task now, for people and as JSON.
package struct ScheduleTriggerText: View {
    let task: String
    let scheduler: String
    let answer: TriggerAnswer
    /// The last attempt, if its end was waited for.
    package var ended: RunRecord?
    package var output: RunOutput?

    package init(task: String, scheduler: String, answer: TriggerAnswer) {
        (self.task, self.scheduler, self.answer) = (task, scheduler, answer)
    }

    /// What is to be waited for; nil if nothing runs for this wish.
    package var occurrence: Occurrence? {
        switch answer {
        case .accepted(let occurrence): occurrence
        case .repeated(let run): run.occurrence
        case .refused: nil
        }
    }

    package var lines: [String] { (output?.lines ?? []).map(Reporter.inOneLine) + [line] }

    package var line: String {
        let text =
            switch (answer, ended) {
            case (_, let run?): "\(task) \(ScheduleRunText(run).outcome)"
            case (.accepted(let occurrence), nil): "\(task) is to run now, as \(occurrence)"
            case (.repeated(let run), nil):
                "\(task) was triggered with this key before, and does not run again: \(ScheduleRunText(run).outcome)"
            case (.refused(let others), nil):
                "\(task) \(Self.state(of: others)), and its option while-running lets no other run wait"
            }
        return Reporter.inOneLine(text)
    }

    private static func state(of others: [RunRecord]) -> String {
        let workers = others.compactMap(\.worker)
        return workers.isEmpty ? "waits for a worker already" : "runs already on \(workers.joined(separator: ", "))"
    }

    package var exitCode: Int32 {
        if case .refused = answer { return ExitStatus.conflict }
        return ended?.state ?? .succeeded == .succeeded ? ExitStatus.success : ExitStatus.conflict
    }

    /// The fields that the help of `redlock schedule trigger` names.
    package var json: JSONObject {
        let (kind, run): (String, RunRecord?) =
            switch answer {
            case .accepted: ("accepted", ended)
            case .repeated(let run): ("repeated", ended ?? run)
            case .refused(let running): ("refused", running.first)
            }
        return [
            "scheduler": scheduler,
            "task": task,
            "answer": kind,
            "occurrence": occurrence?.identifier,
            "run": run.map { ScheduleRunText($0).json },
            "output": output?.json,
        ]
    }
}

/// The idempotency key of a trigger or a backfill.
package enum TriggerKey {
    package static func random() -> String { String(UUID().uuidString.lowercased().prefix(8)) }
}
