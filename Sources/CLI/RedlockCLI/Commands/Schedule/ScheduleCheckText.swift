// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import Redlock
import TaskScheduling

/// When the tasks of a crontab are due, for people and as JSON.
struct ScheduleCheckText {
    private let tasks: [(name: String, explanation: ScheduleExplanation)]
    private let warnings: [String]
    private let time: Date
    /// That of this machine, in whose times the next ones are told.
    private let timeZone = Crontab.Surroundings.nameOfTimeZone()

    init(_ crontab: Crontab, at time: Date) throws(ScheduleError) {
        var tasks: [(name: String, explanation: ScheduleExplanation)] = []
        for entry in crontab.entries {
            let explanation = try ScheduleExplanation(
                entry.expression,
                dialect: .vixie,
                timeZone: entry.timeZone,
                task: entry.name,
                after: UnixTime(time),
                count: 1
            )
            tasks.append((entry.name, explanation))
        }
        (self.tasks, warnings, self.time) = (tasks, crontab.warnings, time)
    }

    /// A line for each task, in columns, and below it what people often get wrong about such an expression.
    var lines: [String] {
        let rows = tasks.map { name, explanation in
            let next = explanation.times.first.map { ClockText.brief(of: $0.time.date, seenAt: time) }
            let place = explanation.timeZone == timeZone ? "" : " in \(explanation.timeZone)"
            return [name, next ?? "never", explanation.meaning + place].map(Reporter.inOneLine)
        }
        let table = ([["TASK", "NEXT (\(ClockText.zone(at: time)))", "DUE"]] + rows).linesInColumns
        return [table[0]]
            + zip(table.dropFirst(), tasks).flatMap { row, task in
                [row] + task.explanation.surprises.map { "  note: \($0)" }
            }
    }

    /// The fields that the help of `redlock schedule check` names.
    var json: JSONLine {
        let tasks = tasks.map { name, explanation in
            JSONLine.object([
                ("name", .string(name)),
                ("expression", .string(explanation.expression)),
                ("timeZone", .string(explanation.timeZone)),
                ("meaning", .string(explanation.meaning)),
                ("surprises", .array(explanation.surprises.map { .string($0) })),
                ("nextMilliseconds", .time(explanation.times.first?.time.date)),
            ])
        }
        return .object([("tasks", .array(tasks)), ("warnings", .array(warnings.map { .string($0) }))])
    }
}
