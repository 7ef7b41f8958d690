// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import Redlock
import TaskScheduling

/// `redlock schedule backfill`: runs a task for past occurrences.
struct ScheduleBackfillCommand: ResourceCommand {
    static let configuration = CommandConfiguration(
        commandName: "backfill",
        abstract: "Run a task for past occurrences.",
        discussion: """
            Runs each occurrence between --from and --to once, in order, whether or not it ran before. Regular runs \
            take precedence. The command gets the occurrence in REDLOCK_SCHEDULED_FOR. `redlock schedule list` \
            shows the progress.

            With --json prints {"scheduler", "task", "count"}; count is null if --key was used before.

            EXAMPLES
              redlock schedule backfill report --from 2026-12-01 --to 2026-12-08
              redlock schedule backfill report --from 2d --pace 10m
              redlock schedule backfill report --stop
            """
    )

    @OptionGroup var common: LedgerCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The first time: 2026-12-01, 2026-12-01T02:30, or how long ago, such as 2d.",
            valueName: "time"
        ),
        transform: TimeArgument.option
    )
    var from: Date?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The last time; a date includes the whole day. (default: now)", valueName: "time"),
        transform: TimeArgument.endOption
    )
    var to: Date?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The shortest time from one start to the next. (default: 0)", valueName: "duration"),
        transform: DurationArgument.option
    )
    var pace: Duration?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("An idempotency key.", valueName: "text")
    )
    var key: String?

    @Flag(name: .long, help: "Cancel all backfills of the task.")
    var stop = false

    @Argument(help: ArgumentHelp("The task name; on a terminal, also a unique prefix.", valueName: "task"))
    var task: String

    var names: [String] { [task] }

    func validate() throws {
        let isAlone = from == nil && to == nil && pace == nil && key == nil
        guard stop ? isAlone : from != nil else {
            throw ValidationError("write --from and the first time, or --stop alone")
        }
    }

    func run() throws {
        let task = task
        let pace = pace ?? .zero
        guard let from else {
            try common.change(task) { ledger, task in
                let count = try await ledger.withLedger { try await $0.endBackfills(of: task, in: $1) }
                return TaskChangeResult(
                    text: count == 0
                        ? "\(task) had no times left to run again"
                        : "\(task) does not run again for \(Self.text(of: count))",
                    fields: ["count": count]
                )
            }
        }
        // A range that ends today stops a few seconds before now, because the ledger's clock may lag the local one.
        let now = Date()
        let latest = Date().addingTimeInterval(-5)
        let isToday = to.map { $0 > latest && $0.timeIntervalSince(now) < 86_400 } ?? true
        let end = isToday ? latest : to ?? latest
        let range = "\(ClockText.text(of: from, seenAt: now)) to \(ClockText.text(of: end, seenAt: now))"
        let key = key ?? TriggerKey.random()
        try common.change(task) { ledger, task in
            let status: TaskStatus? = try await ledger.status(of: task)
            let name: String = status?.name ?? task
            let count = try await ledger.withLedger {
                try await $0.backfill(task, in: $1, key: key, from: from, through: end, pace: pace)
            }
            return TaskChangeResult(
                text: count.map { "\(name) runs again for \(Self.text(of: $0)), \(range)" }
                    ?? "\(name) was already requested with this key, and does not run again",
                fields: ["count": count]
            )
        }
    }

    private static func text(of count: Int) -> String {
        switch count {
        case 0: "no occurrence"
        case 1: "1 past occurrence"
        default: "\(count) past occurrences"
        }
    }
}
