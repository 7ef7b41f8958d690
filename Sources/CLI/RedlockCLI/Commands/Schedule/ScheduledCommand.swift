// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation
import ProcessSupervision
import Redlock
import TaskScheduling

/// What is run for a task, and where.
struct ScheduledCommand: Sendable {
    let entry: Crontab.Entry
    private let shell: String
    /// The folder in which it starts, as under cron; nil for that of this process.
    private let folder: String?
    private let environment: [[UInt8]]

    var name: String { entry.name }
    var input: String { entry.command.input }
    var timeLimit: Duration? { entry.options.timeLimit }

    /// - Parameter inherited: the environment of this process; variables of the crontab win over it.
    /// - Throws: `UsageError` for a shell or a folder that is of no use.
    init(_ entry: Crontab.Entry, inherited: [[UInt8]]) throws(UsageError) {
        self.entry = entry
        shell = entry.value(of: "SHELL") ?? "/bin/sh"
        folder = entry.value(of: "HOME") ?? ChildEnvironment.value(of: "HOME", in: inherited)
        guard access(shell, X_OK) == 0 else {
            throw UsageError("the shell \(shell) of the task \(entry.name) cannot be executed: see SHELL in its file")
        }
        if let folder, access(folder, X_OK) != 0 {
            throw UsageError(
                "the folder \(folder), in which the task \(entry.name) starts, cannot be entered: write another HOME into its "
                    + "file"
            )
        }
        var variables = ["SHELL": shell]
        for variable in entry.variables { variables[variable.name] = variable.value }
        environment = Self.environment(inherited, with: variables)
    }

    /// The environment with variables that replace those of the same names.
    static func environment(_ inherited: [[UInt8]], with variables: [String: String]) -> [[UInt8]] {
        let kept = inherited.filter { variables[ChildEnvironment.name(of: $0)] == nil }
        return kept + variables.sorted { $0.key < $1.key }.map { Array("\($0.key)=\($0.value)".utf8) }
    }

    /// What a supervisor needs to know for one run.
    func plan(for run: Run, deadlines: LossDeadlines, signal: SignalName) -> Supervisor.Plan {
        Supervisor.Plan(
            lock: LockWish(names: run.fencedResources.map(\.name)).lock,
            arguments: [shell, "-c", entry.command.line].map { Array($0.utf8) },
            deadlines: deadlines,
            signal: signal,
            maximumHold: timeLimit,
            conflictExitCode: ExitStatus.conflict,
            nodesAreDefault: false,
            environment: Self.environment(environment, with: Self.variables(of: run)),
            place: ChildPlace(folder: folder, hasTerminal: false)
        )
    }

    /// What a command finds of its run in the environment.
    static func variables(of run: Run) -> [String: String] {
        [
            "REDLOCK_TASK": run.task,
            "REDLOCK_OCCURRENCE": run.occurrence.identifier,
            "REDLOCK_SCHEDULED_FOR": text(of: run.occurrence.scheduledFor),
            "REDLOCK_ATTEMPT": String(run.attempt),
            "REDLOCK_IS_RECOVERY": run.isRecovery ? "1" : "0",
            // Set without one as well: an inherited one would be that of another task.
            "REDLOCK_PREVIOUS_SUCCESS": run.previousSuccess.map(text) ?? "",
        ]
    }

    /// `2026-12-19T01:30:00Z`, which `date -d` reads.
    static func text(of date: Date) -> String {
        "\(LocalDateTime(secondsSince1970: UnixTime(date).second))Z"
    }
}
