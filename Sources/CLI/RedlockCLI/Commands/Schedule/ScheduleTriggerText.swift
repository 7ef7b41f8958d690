// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import TaskScheduling

/// What came of the wish to run a task now, for people and as JSON.
struct ScheduleTriggerText: View {
    let task: String
    let scheduler: String
    let answer: TriggerAnswer
    /// The last attempt, if its end was waited for.
    var ended: RunRecord?
    var output: RunOutput?

    /// What is to be waited for; nil if nothing runs for this wish.
    var occurrence: Occurrence? {
        switch answer {
        case .accepted(let occurrence): occurrence
        case .repeated(let run): run.occurrence
        case .refused: nil
        }
    }

    var lines: [String] { (output.map(ScheduleLogsCommand.lines) ?? []).map(Reporter.inOneLine) + [line] }

    var line: String {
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

    var exitCode: Int32 {
        if case .refused = answer { return ExitStatus.conflict }
        return ended?.state ?? .succeeded == .succeeded ? ExitStatus.success : ExitStatus.conflict
    }

    /// The fields that the help of `redlock schedule trigger` names.
    var json: JSONObject {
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
            "output": output.map(ScheduleLogsCommand.json),
        ]
    }
}
