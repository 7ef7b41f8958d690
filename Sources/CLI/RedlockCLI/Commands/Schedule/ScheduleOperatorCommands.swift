// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import TaskScheduling

/// `redlock schedule pause`: has a task start no more for a while.
struct SchedulePauseCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause",
        abstract: "Have a task start no more until it is resumed.",
        discussion: """
            What runs goes on. The pause lasts until `redlock schedule resume`; `redlock schedule trigger` runs the task \
            nevertheless.

            EXAMPLES
              redlock schedule pause backup --note 'the disk is full'
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Why, for others who look at the task.", valueName: "text")
    )
    var note: String?

    @Argument(help: ArgumentHelp("Which task.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let (task, note) = (task, note)
        try common.change(task) { ledger in
            try await ledger.ask { try await $0.pause(task, in: $1, note: note) }
            return ChangeAnswer(
                text: "\(task) is paused until `redlock schedule resume \(task)`",
                fields: [("paused", .boolean(true))]
            )
        }
    }
}

/// `redlock schedule resume`: ends a pause.
struct ScheduleResumeCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume",
        abstract: "Have a paused task start again.",
        discussion: """
            The times at which it was due meanwhile are left out. With --catch-up they count as if no worker had been there, so \
            that the option catch-up of the task decides which of them run now.

            EXAMPLES
              redlock schedule resume backup
              redlock schedule resume backup --catch-up
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Flag(name: .customLong("catch-up"), help: "Run what the task's option catch-up allows of the times in the pause.")
    var catchUp = false

    @Argument(help: ArgumentHelp("Which task.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let (task, catchUp) = (task, catchUp)
        try common.change(task) { ledger in
            func status() async throws -> TaskStatus? { try await ledger.tasks().first { $0.name == task } }
            let wasPaused = try await status()?.pausedSince != nil
            try await ledger.ask { try await $0.resume(task, in: $1, isCatchingUp: catchUp) }
            let next = try await status()?.next.map { "; next is \(ClockText.brief(of: $0, seenAt: Date()))" } ?? ""
            return ChangeAnswer(
                text: (wasPaused ? "\(task) starts again" : "\(task) was not paused") + next,
                fields: [("paused", .boolean(false))]
            )
        }
    }
}

/// `redlock schedule adopt`: ends the wait for a deploy that was rolled back.
struct ScheduleAdoptCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Have a task follow the files of the workers at once, after a change was taken back.",
        discussion: """
            If the files of all workers have a lower revision of a task than the ledger, workers leave the task alone for two \
            minutes: one with the newer file may come back. This ends the wait. As long as workers have different files, it goes \
            on until they have the same; a worker that has ended counts for 15 seconds more.

            EXAMPLES
              redlock schedule adopt backup
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Argument(help: ArgumentHelp("Which task.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let task = task
        try common.change(task) { ledger in
            try await ledger.ask { try await $0.adopt(task, in: $1) }
            return ChangeAnswer(
                text: "\(task) follows the files of the workers, as soon as all have the same",
                fields: [("adopting", .boolean(true))]
            )
        }
    }
}

/// `redlock schedule forget`: deletes a task from the ledger.
struct ScheduleForgetCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "forget",
        abstract: "Delete a task that no crontab has any more.",
        discussion: """
            Deletes the task and the account of its runs. On a terminal it asks first. If a worker still has the task in its \
            file, the task comes back as a new one: take it out of the files first, and restart the workers.

            EXAMPLES
              redlock schedule forget old-report
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Flag(name: .long, help: "Do not ask.")
    var yes = false

    @Argument(help: ArgumentHelp("Which task.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func run() throws {
        let (task, isConfirmed) = (task, yes)
        try common.change(task) { ledger in
            let question = "Delete the task \"\(task)\" of \"\(ledger.scheduler)\" and the account of its runs?"
            guard isConfirmed || Confirmation.given(for: question) else {
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: "notConfirmed",
                    "not deleted: you did not say yes"
                )
            }
            try Task.checkCancellation()
            // Not looked for before: also a task is deleted whose record cannot be read.
            let wasThere = try await ledger.ask { try await $0.forget(task, in: $1) }
            if !wasThere { try await ledger.requireTask(task) }
            return ChangeAnswer(text: "\(task) is deleted", fields: [("forgotten", .boolean(wasThere))])
        }
    }
}
