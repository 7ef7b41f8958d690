// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

/// `redlock schedule trigger`: has a task run now.
struct ScheduleTriggerCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "trigger",
        abstract: "Have a task run once more, now.",
        discussion: """
            One of the workers runs it within moments, also if it is paused. If it runs already, its option while-running \
            decides: the new run waits, or is refused with exit code 1.

            With --key, the task runs once for each key, however often and from wherever it is asked for: a script that is \
            repeated cannot run it twice.

            With --wait, the exit code is 0 if the run succeeded, and 1 if it did not.

            With --json prints {"scheduler", "task", "answer": "accepted" | "repeated" | "refused", "run"}. With --wait, the \
            run is as it ended.

            EXAMPLES
              redlock schedule trigger backup
              redlock schedule trigger migrate --key "$VERSION" --wait   # once a deploy
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Run it only if it was not triggered with this text before.", valueName: "text")
    )
    var key: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Why, for others who look at the runs.", valueName: "text")
    )
    var note: String?

    @Flag(name: .long, help: "Wait until it has ended.")
    var wait = false

    @Argument(help: ArgumentHelp("Which task.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let (task, note, isWaiting, printsJSON) = (task, note, wait, common.output.json)
        let (key, reporter) = (key ?? TriggerKey.random(), common.output.reporter(resource: task))
        try common.run(about: task) { ledger in
            let answer = try await ledger.ask { try await $0.trigger(task, in: $1, key: key, note: note) }
            var text = ScheduleTriggerText(task: task, scheduler: ledger.scheduler, answer: answer)
            if case .accepted = answer, try await !ledger.hasWorker(for: task) {
                reporter.report(.warning("no worker is there that has \(task) in its file: it runs when one starts"))
            }
            if isWaiting, text.occurrence != nil { text.ended = try await ledger.end(of: task, triggeredWith: key) }
            guard printsJSON || text.occurrence != nil else {
                throw CommandFailure(exitCode: text.exitCode, code: "runsAlready", text.line)
            }
            try StandardOutput.writeResult(printsJSON ? text.json.text : text.line)
            return text.exitCode
        }
    }
}

extension OpenLedger {
    /// Whether a worker is there that has the task in its file.
    fileprivate func hasWorker(for task: String) async throws -> Bool {
        let workers = try await ask { try await $0.workers(of: $1) }
        return workers.contains { $0.isThere && $0.tasks.contains(task) }
    }

    /// Waits until a run that was triggered has ended, with all its attempts.
    ///
    /// - Returns: its last attempt.
    /// - Throws: `CommandFailure` if the task was deleted meanwhile.
    fileprivate func end(of task: String, triggeredWith key: String) async throws -> RunRecord {
        var pause = Duration.milliseconds(50)
        while let run = try await ask({ try await $0.triggeredRun(of: task, in: $1, key: key) }) {
            if run.ended != nil { return run }
            try await Task.sleep(for: pause)
            pause = min(pause * 2, .seconds(1))
        }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "unknownTask",
            "the task \"\(task)\" was deleted while its run was waited for, so that its end is not known"
        )
    }
}

/// What tells one wish of an operator from all others.
enum TriggerKey {
    /// A short text that was not used before, as far as chance allows.
    static func random() -> String { String(UUID().uuidString.lowercased().prefix(8)) }
}
