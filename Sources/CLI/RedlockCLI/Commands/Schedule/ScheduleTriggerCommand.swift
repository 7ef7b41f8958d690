// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

/// `redlock schedule trigger`: runs a task immediately.
struct ScheduleTriggerCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "trigger",
        abstract: "Run a task now.",
        discussion: """
            A worker runs the task even if it is paused. If it is already running, while-running decides: the run \
            is queued, or refused with exit code 1. With --wait, the exit code is 0 only if the run succeeds.

            With --json prints {"scheduler", "task", "answer": "accepted" | "repeated" | "refused", "run", \
            "output"}. With --wait, the run is as it ended, and "output" is as in `redlock schedule logs`.

            EXAMPLES
              redlock schedule trigger backup
              redlock schedule trigger migrate --key "$VERSION" --wait   # once a deploy
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("An idempotency key: the task runs once for each key.", valueName: "text")
    )
    var key: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The reason, for other operators.", valueName: "text")
    )
    var note: String?

    @Flag(name: .long, help: "Wait for the run to finish, and print its stored output.")
    var wait = false

    @Argument(help: ArgumentHelp("The task name; on a terminal, also a unique prefix.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let task = task
        let note = note
        let isWaiting = wait
        let printsJSON = common.output.json
        let key = key ?? TriggerKey.random()
        let reporter = common.output.reporter(resource: task)
        try common.run(about: task) { ledger in
            let task: String = try await ledger.confirmedName(of: task)
            let answer = try await ledger.withLedger { try await $0.trigger(task, in: $1, key: key, note: note) }
            var text = ScheduleTriggerText(task: task, scheduler: ledger.scheduler, answer: answer)
            if case .accepted = answer, try await !ledger.hasWorker(for: task) {
                reporter.report(.warning("no running worker defines \(task): it runs when one starts"))
            }
            if isWaiting, text.occurrence != nil {
                text.finishedRun = try await ledger.waitForRun(of: task, triggeredWith: key)
            }
            if let run = text.finishedRun {
                // The exit code reflects the outcome of the run, even if its output cannot be read.
                text.output = try? await ledger.withLedger { try await $0.outputs(of: task, in: $1) }.last {
                    $0.occurrence == run.occurrence.identifier && $0.attempt == run.attempt
                }
            }
            guard printsJSON || text.occurrence != nil else {
                throw CommandFailure(exitCode: text.exitCode, code: "runsAlready", text.line)
            }
            try StandardOutput.write(text, asJSON: printsJSON)
            return text.exitCode
        }
    }
}

extension OpenLedger {
    /// Returns whether a live worker that is not draining defines the task.
    fileprivate func hasWorker(for task: String) async throws -> Bool {
        let workers = try await withLedger { try await $0.workers(of: $1) }
        return workers.contains { $0.isAlive && !$0.isDraining && $0.tasks.contains(task) }
    }

    /// Waits until a triggered run has ended, including its retries.
    ///
    /// - Returns: the last attempt.
    /// - Throws: `CommandFailure` if the task was deleted meanwhile.
    fileprivate func waitForRun(of task: String, triggeredWith key: String) async throws -> RunRecord {
        var delay = Duration.milliseconds(50)
        func poll() async throws -> RunRecord? {
            try await withLedger { try await $0.triggeredRun(of: task, in: $1, key: key) }
        }
        var run: RunRecord? = try await poll()
        while run != nil, run?.ended == nil {
            try await Task.sleep(for: delay)
            delay = min(delay * 2, .seconds(1))
            run = try await poll()
        }
        if let run { return run }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "unknownTask",
            "the task \"\(task)\" was deleted during the wait, so the outcome of its run is unknown"
        )
    }
}
