// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import CrontabDaemon
import Foundation
import Redlock
import TaskScheduling

/// The schedules of the tasks in a crontab, as text and as JSON.
struct ScheduleCheckText: View {
    private struct ScheduleSummary {
        let meaning: String
        var surprises: [String] = []
        var next: Date?
    }

    private var tasks: [(command: ScheduledCommand, reading: ScheduleSummary)] = []
    private(set) var warnings: [String]
    /// The recommendations for all files.
    private let notes: [String]
    private let time: Date
    /// The local time zone, in which the next occurrences are shown.
    private let timeZone = Crontab.HostEnvironment.nameOfTimeZone()

    init(_ commands: [ScheduledCommand], warnings: [String], at time: Date) throws(ScheduleError) {
        self.warnings = warnings
        self.time = time
        notes = Dictionary(grouping: commands, by: \.source.file).sorted { $0.key < $1.key }.flatMap { file, commands in
            Crontab.advice(on: commands.map(\.entry)).map { "\(file): \($0)" }
        }
        var known: [Schedule: ScheduleSummary] = [:]
        for command in commands {
            let entry: Crontab.Entry = command.entry
            let reading: ScheduleSummary =
                if let shared = known[entry.schedule] { shared } else { try summarise(entry) }
            // Schedules with `H` or `~` are not cached, because their times depend on the task name.
            if entry.timing.kind == .cron, entry.dialect != .jenkins, !entry.expression.contains("~" as Character) {
                known[entry.schedule] = reading
            }
            if entry.timing.kind == .cron, reading.next == nil {
                self.warnings.append("\(entry.name): all its dates are in the past")
            }
            tasks.append((command, reading))
        }
    }

    private func summarise(_ entry: Crontab.Entry) throws(ScheduleError) -> ScheduleSummary {
        switch entry.timing.kind {
        case .reboot: return ScheduleSummary(meaning: "once on each host after it starts")
        case .manual where entry.options.predecessor != nil:
            return ScheduleSummary(meaning: "after each success of \(entry.options.predecessor ?? "")")
        case .manual, .never, .every:
            return ScheduleSummary(
                meaning: entry.schedule.description,
                next: try entry.schedule.next(after: time).first
            )
        case .cron:
            let explanation = try ScheduleExplanation(
                entry.expression,
                dialect: entry.dialect,
                timeZone: entry.timeZone,
                task: entry.name,
                after: UnixTime(time),
                count: 1,
                comparesDialects: false
            )
            return ScheduleSummary(
                meaning: explanation.meaning,
                surprises: explanation.warnings,
                next: explanation.times.first?.time.date
            )
        }
    }

    var lines: [String] {
        let rows = tasks.map { command, reading in
            let entry: Crontab.Entry = command.entry
            let next: String =
                reading.next.map { ClockText.brief(of: $0, seenAt: time) }
                ?? (entry.timing.kind == .reboot ? "at startup" : "never")
            let place: String = entry.timeZone == timeZone || entry.timing.kind != .cron ? "" : " in \(entry.timeZone)"
            return [entry.name, next, reading.meaning + place + (entry.user.map { ", as \($0)" } ?? "")].map(
                Reporter.sanitized
            )
        }
        let table = ([["TASK", "NEXT (\(ClockText.zone(at: time)))", "DUE"]] + rows).linesInColumns
        return [table[0]]
            + zip(table.dropFirst(), tasks).flatMap { row, task in
                let source: [String] =
                    Crontab.hasDerivedName(of: task.command.name)
                    ? ["  " + Reporter.sanitized(task.command.source.text)] : []
                return [row] + source + task.reading.surprises.map { "  note: \($0)" }
            } + notes.map { Reporter.sanitized("note: \($0)") }
    }

    /// The JSON fields documented in the help of `redlock schedule check`.
    var json: JSONObject {
        let tasks = tasks.map { command, reading in
            JSONObject([
                "name": command.name,
                "expression": command.entry.expression,
                "timeZone": command.entry.timeZone,
                "meaning": reading.meaning,
                "surprises": reading.surprises.map { $0 },
                "nextMilliseconds": reading.next,
                "file": command.source.file,
                "line": command.entry.line,
                "user": command.entry.user,
                "command": command.entry.command.line,
            ])
        }
        return ["tasks": tasks, "warnings": warnings.map { $0 }, "notes": notes.map { $0 }]
    }
}
