// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import FencedStorage
import Foundation
import Redlock
import TaskScheduling

/// Which ledger, and which of the schedulers in it.
struct LedgerOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The ledger: sqlite:PATH for one machine, postgresql://… or redis://… for several.",
            discussion: """
                Default: REDLOCK_LEDGER, then "ledger" in the configuration file. Put a URL with a password there. \
                Redis must be persistent, and not a lock node.
                """,
            valueName: "url"
        )
    )
    var ledger: String?

    @Option(
        name: [.customLong("name"), .customLong("scheduler")],
        parsing: .unconditional,
        help: ArgumentHelp(
            "The scheduler; its workers share their tasks. (default: default)",
            discussion: "Default: REDLOCK_SCHEDULER, then \"scheduler\" in the configuration file.",
            valueName: "name"
        )
    )
    var scheduler: String?

    func validate() throws {
        try StoreURL.requireNoPassword(in: ledger, of: .ledger)
    }

    /// What these options say, for `Settings`.
    var partialSettings: PartialSettings { PartialSettings(ledger: ledger, scheduler: scheduler) }
}

/// A ledger that a command has opened, and the scheduler that it is asked for.
struct OpenLedger: Sendable {
    let url: StoreURL
    let scheduler: String
    private let ledger: ScheduleLedger

    static let defaultScheduler = "default"

    /// - Parameter isNew: whether a file may be made that is not there.
    /// - Throws: `UsageError` if no ledger was named; `CommandFailure`.
    init(_ settings: Settings, isNew: Bool = false) async throws {
        url = try StoreURL(required: settings.values.ledger, of: .ledger)
        scheduler = settings.values.scheduler ?? Self.defaultScheduler
        ledger = try await url.open(
            isNew: isNew,
            sql: { try await ScheduleLedger.sql($0) },
            redis: { try await ScheduleLedger.redis($0) }
        )
    }

    /// Asks the ledger.
    func ask<Value>(_ body: (ScheduleLedger, _ scheduler: String) async throws -> Value) async throws -> Value {
        try await url.telling { try await body(ledger, scheduler) }
    }

    /// A worker with this ledger.
    func makeScheduler(
        _ client: RedlockClient,
        worker: String,
        _ configuration: SchedulerConfiguration
    ) throws(ScheduleError) -> TaskScheduler {
        try TaskScheduler(client, name: scheduler, ledger: ledger, worker: worker, configuration: configuration)
    }

    /// The name that a crontab line has after its edits.
    func currentName(of task: String) async throws -> String {
        try await ask { try await $0.currentName(of: task, in: $1) }
    }

    /// The task that continues a line after its edits.
    func status(of task: String) async throws -> TaskStatus? {
        try await ask { try await $0.status(of: task, in: $1) }
    }

    /// The tasks of the scheduler, as the ledger has them.
    func tasks() async throws -> [TaskStatus] { try await ask { try await $0.status(of: $1) } }
}
