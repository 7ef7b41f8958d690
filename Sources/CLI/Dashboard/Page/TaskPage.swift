// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import HTMLMarkup
import TaskScheduling

/// The page of one scheduled task: its state, its recent runs and their output.
struct TaskPage {
    enum Access {
        /// Actions are disabled.
        case readOnly
        /// Actions are enabled, and the request has no token.
        case actions
        /// The request has the token.
        case output
    }

    private let address: TaskAddress
    private let access: Access
    private let task: TaskStatus
    private let list: ScheduleListText
    /// The run history, newest first like `outputs`.
    private let entries: [AccountEntry]
    private let outputs: [RunOutput]

    init(_ address: TaskAddress, in sources: DataSources, access: Access) async throws {
        let (ledger, task): (ScheduleLedger, TaskStatus) = try await address.find(in: sources)
        let scheduler: String = address.scheduler
        self.address = address
        self.access = access
        self.task = task
        list = ScheduleListText(
            scheduler: scheduler,
            tasks: [task],
            workers: try await ledger.workers(of: scheduler),
            style: .plain,
            showsSchedules: true
        )
        entries = try await ledger.history(of: task.name, in: scheduler, limit: ViewOptions.maximumRows)
        outputs = access == .output ? try await ledger.outputs(of: task.name, in: scheduler).reversed() : []
    }

    var text: String {
        let body: Markup = .html(
            """
            <header><h1>\(task.name)</h1><p><small>\(address.scheduler), \(address.store)</small></p>
            <a id="reload" href="task?\(address.fields.query)">Reload</a><a href="./#schedules">Dashboard</a></header>
            <main><section id="task" aria-label="State">\(state)</section>
            <section id="runs" aria-labelledby="runs-title"><h2 id="runs-title">Runs</h2>\(outputAccess)\(runs)</section></main>
            <footer>Read at \(clock(list.time)) · times are \(ClockText.zone(at: list.time))</footer>
            """
        )
        return Page.document(
            title: "\(task.name) · redlock",
            head: .html("<script src=\"task.js\" defer></script>"),
            body
        )
    }

    private func clock(_ time: Date) -> String { ClockText.text(of: time, seenAt: list.time) }

    private var state: Markup {
        let last: Markup? = task.last.map(ScheduleRunText.init).map {
            .html("<p>Last run: \(Markup.state($0.outcome, Tone($0.colour)))</p>")
        }
        let next: [String] = task.next.flatMap { task.pausedSince == nil ? ["next at \(clock($0))"] : nil } ?? []
        let remarks: [Markup] = (list.remarks(on: task) + next).map { .html("<li>\(Markup.prose($0))</li>") }
        let kinds: [Action.Kind] =
            [.trigger] + (task.openOccurrences.isEmpty ? [] : [.cancel]) + [task.pausedSince == nil ? .pause : .resume]
        let links: [Markup] = kinds.map(address.action).map(ViewOptions(mayAct: access != .readOnly).link)
        return .html("\(last)<ul>\(remarks)</ul><div class=\"actions\">\(links)</div>")
    }

    private var runs: Markup {
        guard !entries.isEmpty else { return .note("Nothing has been due yet.") }
        return .table("Runs", ["Scheduled for", "Outcome", "Late", "Took", "Worker"], entries) { entry in
            switch entry {
            case .run(let run):
                let text: ScheduleRunText = ScheduleRunText(run)
                return [
                    .noWrap(clock(run.occurrence.scheduledFor)),
                    .html("\(Markup.state(text.outcome, Tone(text.colour)))\(output(of: run))"),
                    .noWrap(text.lateness), .noWrap(text.duration), Markup(run.worker ?? ""),
                ]
            case .omission(let omission):
                let text: String = ScheduleHistoryText.text(of: omission, seenAt: list.time)
                let tone: Tone = omission.reason == .missed ? .bad : .doubtful
                return [.noWrap(clock(omission.first.scheduledFor)), .state(text, tone), "", "", ""]
            }
        }
    }

    /// Returns the stored output of a run, which is expanded for the newest.
    private func output(of run: RunRecord) -> Markup? {
        guard
            let index = outputs.firstIndex(where: {
                $0.occurrence == run.occurrence.identifier && $0.attempt == run.attempt
            })
        else { return nil }
        let title: String = outputs[index].isTruncated ? "Output (truncated)" : "Output"
        return .html(
            """
            <details\(index == 0 ? " open" : "")><summary>\(title)</summary>\
            <pre>\(outputs[index].textLines.joined(separator: "\n"))</pre></details>
            """
        )
    }

    private var outputAccess: Markup? {
        switch access {
        case .readOnly:
            .note("Output can hold secrets, so it needs `--allow-actions`. `redlock schedule logs` shows it too.")
        case .actions:
            .html(
                """
                <form class="unlock" method="post" action="task">\(Markup.hiddenInputs(address.fields))\
                \(Markup.tokenInput)<button>Show output</button></form>
                """
            )
        case .output: outputs.isEmpty ? .note("No output is stored.") : nil
        }
    }

    /// The script that keeps an accepted token for the browser tab, so that a reload still shows the output.
    ///
    /// Unlike a cookie, session storage is not sent to other ports of the same host.
    static let script: String = """
        "use strict";
        const form = document.querySelector(".unlock");
        if (form) {
          form.onsubmit = () => sessionStorage.setItem("offered", form.elements.token.value);
          // The token is stored again once the server has accepted it, so a wrong one is tried only once.
          const token = sessionStorage.getItem("token");
          sessionStorage.removeItem("token");
          if (token) {
            form.elements.token.value = token;
            form.requestSubmit();
          }
        } else if (!location.search) {
          sessionStorage.setItem("token", sessionStorage.getItem("offered") ?? "");
          history.replaceState(null, "", document.getElementById("reload").href);
        }

        """
}
