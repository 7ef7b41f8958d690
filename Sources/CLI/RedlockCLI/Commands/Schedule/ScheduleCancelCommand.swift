// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

struct ScheduleCancelCommand: ResourceCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "cancel",
        abstract: "Stop the current runs of a task.",
        discussion: """
            Running commands get the worker's --signal, and then KILL. Queued runs and retries are dropped. Later \
            occurrences run as usual. It does not wait for the commands to exit.

            With --json prints {"scheduler", "task", "cancelled": [runs]}.

            EXAMPLES
              redlock schedule cancel backup
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Only this occurrence, as `runs --json` and `failures` show it.", valueName: "id")
    )
    var occurrence: String?

    @Argument(help: ArgumentHelp("The task name; on a terminal, also a unique prefix.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        try common.change(task) { [occurrence] ledger, task in
            let runs: [RunRecord] = try await ledger.withLedger {
                try await $0.cancel(task, in: $1, occurrence: occurrence)
            }
            let list: String = runs.map { "\($0.occurrence)" + ($0.worker.map { " on \($0)" } ?? "") }.joined(
                separator: ", "
            )
            return TaskChangeResult(
                text: runs.isEmpty ? "\(task) has no run to cancel" : "cancelling \(task): \(list)",
                fields: ["cancelled": runs.map { ScheduleRunText($0).json }]
            )
        }
    }
}
