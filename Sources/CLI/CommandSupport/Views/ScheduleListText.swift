// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TaskScheduling

/// The tasks and workers of a scheduler, as text and as JSON.
package struct ScheduleListText: View {
    package let scheduler: String
    package let tasks: [TaskStatus]
    /// The occurrences skipped since each task's last run, keyed by task name.
    var omissions: [String: Omission]
    package let workers: [WorkerStatus]
    package let style: TextStyle
    /// Whether to show each task's schedule.
    var showsSchedules: Bool
    package var time: Date
    /// The number of tasks with each command summary.
    private let summaryCounts: [String?: Int]

    package init(
        scheduler: String,
        tasks: [TaskStatus],
        omissions: [String: Omission] = [:],
        workers: [WorkerStatus],
        style: TextStyle,
        showsSchedules: Bool = false,
        time: Date = Date()
    ) {
        self.scheduler = scheduler
        self.tasks = tasks
        self.omissions = omissions
        self.workers = workers
        self.style = style
        self.showsSchedules = showsSchedules
        self.time = time
        summaryCounts = tasks.reduce(into: [:]) { $0[$1.source?.command, default: 0] += 1 }
    }

    /// The number of seconds by which a task must be overdue before the delay is reported.
    private static let overdueThresholdSeconds = 5.0

    /// A table row for each task with its remarks below it, followed by the workers.
    package var lines: [String] {
        let table = [["TASK", "NEXT (\(ClockText.zone(at: time)))", "LAST", "LATE", "OUTCOME"]] + tasks.map(columns)
        let rows = table.linesInColumns
        let indentation = String(repeating: " ", count: table.width(ofColumn: 0) + 2)
        return [rows[0]]
            + zip(tasks, rows.dropFirst()).flatMap { task, row in
                [coloured(row, task)] + remarks(on: task).map { Reporter.sanitized(indentation + $0) }
            } + [""] + ScheduleWorkersText(workers: workers, style: style, time: time).lines + homeLines
            + differenceLines
    }

    /// The home of each crontab, if there is a choice of workers.
    private var homeLines: [String] {
        guard workers.count(where: \.isAlive) > 1 else { return [] }
        let homes: [String] = tasks.compactMap { task in
            guard let home = task.home, let file = task.source?.file else { return nil }
            return Reporter.sanitized("\(file) runs on \(home)")
        }
        return Set(homes).sorted()
    }

    /// The lines that each worker adds or removes, while that is not in effect.
    private var differenceLines: [String] {
        let admitted: Set<String> = Set(tasks.filter { !$0.isRetired }.map(\.name))
        return workers.filter { $0.isAlive && !$0.isDraining }.flatMap { worker in
            let added: [String] = worker.tasks.filter { !admitted.contains($0) }
            let removed: [String] = tasks.filter { $0.isRemoved(on: worker) }.map(\.name)
            return [("", added), ("the removal of ", removed)].filter { !$1.isEmpty }.map { change, names in
                let shown: String = names.prefix(4).joined(separator: ", ") + (names.count > 4 ? ", …" : "")
                return Reporter.sanitized("not in effect yet, on \(worker.name): \(change)\(shown)")
            }
        }
    }

    private func columns(of task: TaskStatus) -> [String] {
        let next = task.next.map { ClockText.brief(of: $0, seenAt: time) }
        let last = task.last.map(ScheduleRunText.init)
        return [
            task.name,
            task.pausedSince == nil ? next ?? "-" : "paused",
            task.last.map { ClockText.brief(of: $0.occurrence.scheduledFor, seenAt: time) } ?? "",
            last?.lateness ?? "",
            last?.outcome ?? (task.running.isEmpty ? "has not run yet" : "runs for the first time"),
        ].map(Reporter.sanitized)
    }

    /// Colours the outcome at the end of a task's row.
    private func coloured(_ row: String, _ task: TaskStatus) -> String {
        guard let last = task.last.map(ScheduleRunText.init) else { return row }
        return style.coloured(row, endingWith: Reporter.sanitized(last.outcome), last.colour)
    }

    package func remarks(on task: TaskStatus) -> [String] {
        var remarks: [String] = []
        if let source = task.source, showsSchedules || Crontab.hasDerivedName(of: task.name) {
            // More of the command could be a secret, so the schedule tells lines with the same summary apart.
            let isAmbiguous: Bool = !showsSchedules && summaryCounts[source.command, default: 0] > 1
            remarks.append(source.text + (isAmbiguous ? ", at \(task.schedule)" : ""))
        }
        if showsSchedules {
            remarks.append(
                (task.predecessor.map { "after \($0)" } ?? "\(task.schedule)")
                    + (task.revision.map { ", revision \($0)" } ?? "")
            )
        }
        for run in task.running {
            let age = run.started.map { " for \(Duration(from: $0, to: time).readable)" } ?? ""
            let attempt = run.attempt > 1 ? ", attempt \(run.attempt)" : ""
            remarks.append("runs on \(run.worker ?? "a worker")\(age)\(attempt)")
        }
        if !task.waiting.isEmpty {
            remarks.append(task.waiting.count == 1 ? "1 run waits" : "\(task.waiting.count) runs wait")
        }
        if let omission = omissions[task.name] {
            let start = ClockText.brief(of: omission.first.scheduledFor, seenAt: time)
            remarks.append("\(start) \(ScheduleHistoryText.text(of: omission, seenAt: time))")
        }
        if let remark = remarkOnDelay(of: task) { remarks.append(remark) }
        if task.backfillCount > 0 {
            let times = task.backfillCount == 1 ? "1 time" : "\(task.backfillCount) times"
            remarks.append("backfill: \(times) still to run again")
        }
        let differing: [String] = workers.filter { $0.isAlive && !$0.isDraining && task.differs(on: $0) }.map(\.name)
        if !differing.isEmpty {
            remarks.append(
                "another version, which is not in effect, is on \(differing.prefix(4).joined(separator: ", "))"
            )
        }
        if task.isRetired { remarks.append("no longer in the crontab") }
        if let since = task.pausedSince {
            let note = task.pauseNote.map { ": \"\($0)\"" } ?? ""
            let scope: String = task.hasOwnPause ? "" : " with the whole scheduler"
            remarks.append("paused\(scope) since \(ClockText.brief(of: since, seenAt: time))\(note)")
        }
        if task.failuresInARow > 1 {
            let success = task.previousSuccess.map {
                "; last success: \(ClockText.brief(of: $0, seenAt: time))"
            }
            remarks.append("\(task.failuresInARow) failures in a row\(success ?? "")")
        }
        return remarks
    }

    /// Returns the reason why a task does not start, as far as the ledger shows it.
    ///
    /// The absence of all workers is reported separately, at the end of the list.
    package func remarkOnDelay(of task: TaskStatus) -> String? {
        guard
            task.source == nil || task.running.isEmpty
                || workers.contains(where: { $0.isAlive && $0.tasks.contains(task.name) })
        else { return nil }
        let present = workers.filter(\.isAlive)
        guard present.isEmpty || present.contains(where: { $0.tasks.contains(task.name) }) else {
            return "no worker defines it: `redlock schedule forget \(task.name)` deletes it"
        }
        if task.doneThrough.timeIntervalSince(time) > 86_400 {
            let end = ClockText.brief(of: task.doneThrough, seenAt: time)
            return
                "skipped until \(end), because the ledger's clock was ahead: run `redlock schedule forget \(task.name)`"
        }
        guard let next = task.earliestStart, time.timeIntervalSince(next) > Self.overdueThresholdSeconds else {
            return nil
        }
        let since = "due since \(ClockText.brief(of: next, seenAt: time))"
        if !task.running.isEmpty { return "\(since), and runs after that" }
        return present.isEmpty
            ? nil
            : "\(since), and no worker could start it: check the worker logs, `redlock schedule failures` and `redlock doctor`"
    }

    /// The JSON output, as documented in the help of `redlock schedule list`.
    package var json: JSONObject {
        [
            "scheduler": scheduler,
            "tasks": tasks.map(json(of:)),
            "workers": ScheduleWorkersText(workers: workers, style: style, time: time).json,
        ]
    }

    package func json(of task: TaskStatus) -> JSONObject {
        func json(of runs: [RunRecord]) -> [JSONObject] { runs.map { ScheduleRunText($0).json } }
        return [
            "name": task.name,
            "schedule": "\(task.schedule)",
            "file": task.source?.file,
            "line": task.source?.line,
            "command": task.source?.command,
            "successor": nil as String?,
            "revision": task.revision,
            "nextMilliseconds": task.next,
            "pausedSinceMilliseconds": task.pausedSince,
            "pauseNote": task.pauseNote,
            "running": json(of: task.running),
            "waiting": json(of: task.waiting),
            "backfillCount": task.backfillCount,
            "last": task.last.map { ScheduleRunText($0).json },
            "omission": omissions[task.name].map(ScheduleHistoryText.json(of:)),
            "previousSuccessMilliseconds": task.previousSuccess,
            "failuresInARow": task.failuresInARow,
        ]
    }
}

extension TaskStatus {
    /// The reason why a task that was resumed still does not run, to append to the confirmation; otherwise empty.
    package var resumptionWarning: String {
        if isRetired { return "; it is not in any crontab, and will not run until its line is restored" }
        return isSchedulerPaused ? "; the whole scheduler is paused until `redlock schedule resume --all`" : ""
    }
}
