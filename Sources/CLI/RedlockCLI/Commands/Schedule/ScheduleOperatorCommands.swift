// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

struct TaskOrAll: ParsableArguments {
    @Flag(name: .long, help: "The whole scheduler, apart from the pause of each task.")
    var all: Bool = false

    @Argument(help: ArgumentHelp("The task name; on a terminal, also a unique prefix.", valueName: "task"))
    var task: String?

    var names: [String] { task.map { [$0] } ?? [] }

    func validate() throws {
        guard all == (task == nil) else { throw ValidationError("give either a task or --all") }
    }
}

/// `redlock schedule pause`: stops scheduling a task until it is resumed.
struct SchedulePauseCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause",
        abstract: "Pause a task.",
        discussion: """
            A run in progress continues. `redlock schedule trigger` still works. --all opens a maintenance window, which \
            also covers the tasks that are added during it.

            EXAMPLES
              redlock schedule pause backup --note 'the disk is full'
              redlock schedule pause --all --wait --note 'database migration'
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The reason, for other operators.", valueName: "text")
    )
    var note: String?

    @Flag(name: .long, help: "Wait until the runs in progress have ended; with --all, not those of @reboot.")
    var wait: Bool = false

    @OptionGroup var target: TaskOrAll

    var names: [String] { target.names }

    func run() throws {
        let note: String? = note
        let waits: Bool = wait
        let reporter: Reporter = common.output.reporter(resource: nil)
        guard let task = target.task else {
            try common.changeAll(isPausing: true) { ledger in
                let names: [String] = try await ledger.withLedger { try await $0.pauseAll(in: $1, note: note) }
                if waits { try await ledger.waitForRuns(of: nil, reporter) }
                return names
            }
        }
        try common.change(task) { ledger, task in
            try await ledger.withLedger { try await $0.pause(task, in: $1, note: note) }
            if waits { try await ledger.waitForRuns(of: task, reporter) }
            return TaskChangeResult(
                text: "\(task) is paused until `redlock schedule resume \(task)`",
                fields: ["paused": true]
            )
        }
    }
}

/// `redlock schedule resume`: resumes a paused task.
struct ScheduleResumeCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "Resume a paused task.",
        discussion: """
            Occurrences during the pause are skipped. With --catch-up, the catch-up option of the task applies to \
            them. --all ends the pause of the whole scheduler; a task with its own pause stays paused.

            EXAMPLES
              redlock schedule resume backup
              redlock schedule resume backup --catch-up
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Flag(name: .customLong("catch-up"), help: "Treat the pause as an outage.")
    var catchUp = false

    @OptionGroup var target: TaskOrAll

    var names: [String] { target.names }

    func run() throws {
        let catchUp: Bool = catchUp
        guard let task = target.task else {
            try common.changeAll(isPausing: false) { ledger in
                try await ledger.withLedger { try await $0.resumeAll(in: $1, isCatchingUp: catchUp) }
            }
        }
        try common.change(task) { ledger, task in
            let wasPaused = try await ledger.status(of: task)?.hasOwnPause == true
            try await ledger.withLedger { try await $0.resume(task, in: $1, isCatchingUp: catchUp) }
            let status: TaskStatus? = try await ledger.status(of: task)
            let next = status?.next.map { "; next is \(ClockText.brief(of: $0, seenAt: Date()))" } ?? ""
            let absence: String = status?.resumptionWarning ?? ""
            return TaskChangeResult(
                text: (wasPaused ? "\(task) is resumed" : "\(task) was not paused") + absence + next,
                fields: ["paused": status?.pausedSince != nil]
            )
        }
    }
}

/// `redlock schedule adopt`: adopts the workers' older definition of a task after a rollback, without waiting.
struct ScheduleAdoptCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Adopt the workers' definition after a rollback.",
        discussion: """
            If all workers have a lower revision than the ledger, the task waits two minutes for a newer worker to \
            return. This ends the wait, once all workers agree. A stopped worker counts for another 15 seconds.

            EXAMPLES
              redlock schedule adopt backup
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Argument(help: ArgumentHelp("The task name; on a terminal, also a unique prefix.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let task = task
        try common.change(task) { ledger, task in
            try await ledger.withLedger { try await $0.adopt(task, in: $1) }
            return TaskChangeResult(
                text: "\(task) adopts the definition of the workers as soon as they all agree",
                fields: ["adopting": true]
            )
        }
    }
}

/// `redlock schedule forget`: deletes a task from the ledger.
struct ScheduleForgetCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Delete a task and its run history.",
        discussion: """
            Asks for confirmation on a terminal. It also deletes the task's pause and used keys. A worker that still \
            has the task adds it again.

            EXAMPLES
              redlock schedule forget old-report
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Flag(name: .long, help: "Do not ask for confirmation.")
    var yes = false

    @Argument(help: ArgumentHelp("The whole task name.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let task = task
        let isConfirmed = yes
        // Prefixes are not accepted, because a repeated command could then delete another task.
        try common.change(task, acceptsPrefix: false) { ledger, task in
            let question = "Delete the task \"\(task)\" of \"\(ledger.scheduler)\" and its run history?"
            guard isConfirmed || Confirmation.isGiven(for: question) else {
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: "notConfirmed",
                    "not deleted: not confirmed"
                )
            }
            try Task.checkCancellation()
            // The task is not looked up first, so that it can be deleted even if its record is unreadable.
            let wasThere = try await ledger.withLedger { try await $0.forget(task, in: $1) }
            if !wasThere { try await ledger.requireTask(task) }
            return TaskChangeResult(text: "\(task) is deleted", fields: ["forgotten": wasThere])
        }
    }
}
