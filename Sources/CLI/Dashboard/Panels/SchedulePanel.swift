// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import HTMLMarkup
import Redlock
import TaskScheduling

/// The panel for one scheduler: its workers, and its tasks with their last 24 hours of runs.
struct SchedulePanel: Panel {
    private let store: String
    private let list: ScheduleListText
    private let strips: [String: TaskStrip]
    /// The errors of unreadable task records, keyed by task name.
    private let problems: [String: ScheduleError]
    private let openIncidents: [ScheduleIncident]

    static func all(in store: WatchedStore, after previous: Reading?) async throws -> [SchedulePanel] {
        guard let ledger = try await store.ledger() else { return [] }
        var panels: [SchedulePanel] = []
        for scheduler in try await ledger.schedulers() {
            let previousPanel: SchedulePanel? = previous?.panel(named: scheduler, in: store.name)
            let (tasks, problems, openIncidents) = try await ledger.overview(of: scheduler)
            let now = Date()
            var strips: [String: TaskStrip] = previousPanel?.strips ?? [:]
            let changed: [(task: TaskStatus, start: UnixTime?)] = tasks.compactMap { task in
                strips[task.name, default: TaskStrip()].beginReading(of: task, at: now).map { (task, UnixTime($0)) }
            }
            let limit: Int = 30
            try await ledger.forEachRunHistory(of: changed, in: scheduler, limit: limit) { request, entries in
                func count(_ entry: AccountEntry) { strips[request.task.name]?.count(entry) }
                guard entries.count == limit else { return entries.forEach(count) }
                try await ledger.scanRunHistory(of: request.task.identifier, in: scheduler, since: request.start, count)
            }
            if strips.count > tasks.count {
                strips = Dictionary(tasks.map { ($0.name, strips[$0.name] ?? TaskStrip()) }) { $1 }
            }
            let list = ScheduleListText(
                scheduler: scheduler,
                tasks: tasks,
                workers: try await ledger.workers(of: scheduler),
                style: .plain
            )
            panels.append(
                SchedulePanel(
                    store: store.name,
                    list: list,
                    strips: strips,
                    problems: problems,
                    openIncidents: openIncidents
                )
            )
        }
        return panels.filter(\.isInUse)
    }

    private var workers: ScheduleWorkersText {
        ScheduleWorkersText(workers: list.workers, style: .plain, time: list.time)
    }
    private var workerCount: Int { list.workers.count(where: \.isAlive) }
    private var isInUse: Bool { workerCount > 0 || !list.tasks.isEmpty || !problems.isEmpty || !openIncidents.isEmpty }

    var name: String? { list.scheduler }
    var isComplete: Bool { problems.isEmpty }

    var headline: String { "\(list.tasks.count.counting("task")), \(workerCount.counting("worker"))" }

    var alerts: [Alert] {
        var alerts: [Alert] = []
        func add(
            _ severity: Alert.Severity,
            _ subject: String,
            _ text: String?,
            cause: Alert.Service? = nil,
            task: String? = nil
        ) {
            guard let text else { return }
            alerts.append(
                Alert(
                    severity: severity,
                    subject: subject,
                    text: "Scheduler \"\(list.scheduler)\": \(text)",
                    cause: cause,
                    task: task.map { TaskAddress(name: $0, scheduler: list.scheduler, store: store) }
                )
            )
        }
        if workerCount == 0 { add(.failure, "workers", workers.noWorkersMessage) }
        for worker in list.workers where worker.isAlive {
            add(.warning, "clock \(worker.name)", workers.clockSkewWarning(on: worker))
        }
        for (task, problem) in problems.sorted(by: { $0.key < $1.key }) {
            add(.failure, "record \(task)", "\(problem)")
        }
        let names: Set<String> = Set(list.tasks.map(\.name))
        var subjects: Set<String> = []
        for incident in openIncidents.reversed() {
            let subject: String = "\(incident.kind) \(incident.subject)"
            if subjects.insert(subject).inserted {
                add(
                    incident.kind == .timeZone ? .warning : .failure,
                    subject,
                    ScheduleIncidentText(incident).sentence,
                    task: names.contains(incident.subject) ? incident.subject : nil
                )
            }
        }
        for task in list.tasks where !task.isRetired {
            if task.failuresInARow > 0 {
                add(
                    .warning,
                    "failure \(task.name)",
                    task.last.map(ScheduleRunText.init)?.sentence(about: task.name),
                    task: task.name
                )
            }
            if task.running.isEmpty {
                add(
                    .warning,
                    "delay \(task.name)",
                    list.remarkOnDelay(of: task).map { "\(task.name): \($0)" },
                    cause: .locks,
                    task: task.name
                )
            }
        }
        return alerts
    }

    var roles: Set<String> {
        Set(list.workers.filter(\.isAlive).map { "\($0.name) works for the scheduler \"\(list.scheduler)\"" })
    }

    var json: JSONObject {
        list.json + ["strips": Dictionary(list.tasks.map { ($0.name, strips[$0.name]?.json) }) { $1 }]
    }

    var gauges: [Gauge] {
        let incidents: [Gauge] = ScheduleIncident.Kind.allCases.map { kind in
            Gauge(
                "scheduler_open_incidents",
                "How many incidents are open.",
                ["scheduler": list.scheduler, "kind": kind.rawValue],
                openIncidents.count { $0.kind == kind }
            )
        }
        return [Gauge("scheduler_workers", "How many workers are alive.", ["scheduler": list.scheduler], workerCount)]
            + incidents
            + list.tasks.flatMap { task in
                let labels: KeyValuePairs = ["scheduler": list.scheduler, "task": task.name]
                let overdue = task.earliestStart.map { max(0, list.time.timeIntervalSince($0)) } ?? 0
                return [
                    Gauge("task_paused", "Whether the task is paused.", labels, task.pausedSince != nil),
                    Gauge("task_running", "How many runs are in progress.", labels, task.running.count),
                    Gauge(
                        "task_failures_in_a_row",
                        "How many runs have failed since the last success.",
                        labels,
                        task.failuresInARow
                    ),
                    Gauge("task_overdue_seconds", "How long the task has been overdue.", labels, overdue),
                    Gauge(
                        "task_previous_success_timestamp_seconds",
                        "Scheduled time of the last successful run; 0 if there is none.",
                        labels,
                        task.previousSuccess?.timeIntervalSince1970 ?? 0
                    ),
                ]
            }
    }

    func markup(for viewer: ViewOptions) -> Markup {
        let tasks = list.tasks.filter { $0.failuresInARow > 0 } + list.tasks.filter { $0.failuresInARow == 0 }
        let selection = viewer.select(tasks, "task") { [$0.name] }
        let titles = ["Task", "Last 24 hours", "Last run", "Next", "Now", "Action"]
        let table = Markup.table("Tasks", titles, selection.shown) { task in
            let isPaused = task.pausedSince != nil
            let address: TaskAddress = TaskAddress(name: task.name, scheduler: list.scheduler, store: store)
            let link: Markup = .html("<a href=\"task?\(address.fields.query)\">\(Markup.code(task.name))</a>")
            return [
                .html("\(link)<small>\(String(describing: task.schedule))</small>"),
                strips[task.name]?.markup ?? "", lastRun(of: task),
                isPaused
                    ? .state("paused", .doubtful)
                    : .noWrap(task.next.map { ClockText.brief(of: $0, seenAt: list.time) }),
                .prose(list.remarks(on: task).joined(separator: "; ")),
                viewer.link(to: address.action(isPaused ? .resume : .pause)),
            ]
        }
        return .html("<p>\(workers.lines.joined(separator: "; "))</p>\(table)\(selection.remark)\(TaskStrip.legend)")
    }

    private func lastRun(of task: TaskStatus) -> Markup {
        guard let last = task.last else { return "has not run yet" }
        let text = ScheduleRunText(last)
        let time = ClockText.brief(of: last.occurrence.scheduledFor, seenAt: list.time)
        return .html(
            "\(Markup.state(text.outcome, Tone(text.colour)))<small>\(time), on \(last.worker ?? "a worker")</small>"
        )
    }
}
