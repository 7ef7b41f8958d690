// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock
import TaskScheduling

/// An event of a `redlock schedule run` worker, as text and as JSON.
package struct ScheduleEventText {
    /// The lowest verbosity at which the event is reported.
    let minimumVerbosity: Reporter.Verbosity
    /// The name of the event in JSON.
    package let kind: String
    package let task: String?
    package let line: String
    /// The JSON fields, as documented in the help of `redlock schedule run`.
    package let fields: JSONObject

    private init(
        _ importance: Reporter.Verbosity,
        _ kind: String,
        task: String? = nil,
        _ line: String,
        _ fields: JSONObject = [:]
    ) {
        self.minimumVerbosity = importance
        self.kind = kind
        self.task = task
        self.line = line
        self.fields = fields
    }

    package init(_ event: ScheduleEvent) {
        switch event {
        case .started(let task, let run):
            let late = run.lateness.map { ", \($0.readable) late" } ?? ""
            self.init(.verbose, "started", task: task, "\(task) runs\(late)", Self.fields(run))
        case .ended(let task, let run):
            let importance: Reporter.Verbosity = run.state == .succeeded ? .verbose : .normal
            self.init(importance, "ended", task: task, ScheduleRunText(run).sentence(about: task), Self.fields(run))
        case .omitted(let task, let omission):
            self.init(
                .normal,
                "omitted",
                task: task,
                ScheduleHistoryText.sentence(about: task, omission, seenAt: Date()),
                ["omission": ScheduleHistoryText.json(of: omission)]
            )
        case .overrun(let task, let run):
            self.init(.quiet, "overdue", task: task, "\(task) was cancelled but has not exited", Self.fields(run))
        case .definitionDiffers(let task, let difference, let reason):
            self.init(
                difference == .sameRevision ? .quiet : .normal,
                "definitionDiffers",
                task: task,
                "\(task): \(reason)",
                ["difference": difference.rawValue, "reason": reason]
            )
        case .standingAside(let obstacle, let reason):
            self.init(
                .quiet,
                "standingAside",
                "no task starts here: \(reason)",
                ["obstacle": obstacle.rawValue, "reason": reason]
            )
        case .ready: self.init(.normal, "ready", "tasks start here again")
        }
    }

    package init(_ incident: ScheduleIncident) {
        let text: ScheduleIncidentText = ScheduleIncidentText(incident)
        self.init(.quiet, "incident", task: incident.subject, text.sentence, ["incident": text.json])
    }

    private static func fields(_ run: RunRecord) -> JSONObject { ["run": ScheduleRunText(run).json] }

    /// Returns the event for a worker that is ready to start tasks for the first time.
    ///
    /// - Parameters:
    ///   - waitingCount: the number of its tasks that are not in effect yet.
    ///   - next: the next task that is due and its time, or nil if unknown.
    package static func firstReady(
        worker: String,
        taskCount: Int,
        waitingCount: Int = 0,
        next: (task: String, time: Date)?
    )
        -> ScheduleEventText
    {
        let time = next.map { "; next is \($0.task), \(ClockText.brief(of: $0.time, seenAt: Date()))" } ?? ""
        let count = taskCount == 1 ? "1 task" : "\(taskCount) tasks"
        let state: String =
            switch waitingCount {
            case 0: "is ready for \(count)"
            case taskCount: "has \(count), and starts none until its files are in effect"
            default: "is ready for \(taskCount - waitingCount) of its \(count), and the others are not in effect yet"
            }
        return ScheduleEventText(.normal, "ready", "\(worker) \(state)\(time)")
    }

    /// Returns the event for the first shutdown signal that arrives while commands are running.
    package static func draining(commandCount: Int, grace: Duration) -> ScheduleEventText {
        let commands = commandCount == 1 ? "1 command has" : "\(commandCount) commands have"
        return ScheduleEventText(
            .normal,
            "ending",
            "draining; \(commands) \(grace.readable) to finish",
            ["commands": commandCount, "graceMilliseconds": grace.milliseconds]
        )
    }
}

extension ScheduleEventText {
    package static func reloaded(taskCount: Int) -> ScheduleEventText {
        ScheduleEventText(
            .normal,
            "reloaded",
            "reloaded \(taskCount) \(taskCount == 1 ? "task" : "tasks")",
            ["tasks": taskCount]
        )
    }

    package static func reloadFailed(_ reason: String) -> ScheduleEventText {
        ScheduleEventText(
            .quiet,
            "reloadFailed",
            "the reload failed for these files, whose previous tasks continue unless the file is unsafe: \(reason)",
            ["reason": reason]
        )
    }

    package static func listening(at address: String) -> ScheduleEventText {
        ScheduleEventText(
            .normal,
            "listening",
            "/health and /metrics are at \(address)",
            ["address": address]
        )
    }
}

extension Reporter {
    /// Reports a worker's event, with its task, if any, as the resource.
    package func report(_ event: ScheduleEventText) {
        var reporter = self
        reporter.resource = event.task
        reporter.report(.schedule(event))
    }
}
