// SPDX-License-Identifier: Apache-2.0

import Redlock
import TaskScheduling

/// A ledger that a command has opened, and the scheduler that it is asked for.
package struct OpenLedger: Sendable {
    package let url: StoreURL
    package let scheduler: String
    private let ledger: ScheduleLedger

    package static let defaultScheduler = "default"

    /// - Parameter isNew: whether a file may be made that is not there.
    /// - Throws: `UsageError` if no ledger was named; `CommandFailure`.
    package init(url text: String?, scheduler: String?, isNew: Bool = false) async throws {
        url = try StoreURL(required: text, of: .ledger)
        self.scheduler = scheduler ?? Self.defaultScheduler
        ledger = try await url.open(
            isNew: isNew,
            sql: { try await ScheduleLedger.sql($0) },
            redis: { try await ScheduleLedger.redis($0) }
        )
    }

    /// Asks the ledger.
    package func ask<Value>(_ body: (ScheduleLedger, _ scheduler: String) async throws -> Value) async throws -> Value {
        try await url.telling { try await body(ledger, scheduler) }
    }

    /// A worker with this ledger.
    package func makeScheduler(
        _ client: RedlockClient,
        worker: String,
        _ configuration: SchedulerConfiguration
    ) throws(ScheduleError) -> TaskScheduler {
        try TaskScheduler(client, name: scheduler, ledger: ledger, worker: worker, configuration: configuration)
    }

    /// The task that has or had a name.
    package func status(of task: String) async throws -> TaskStatus? {
        try await ask { try await $0.status(of: task, in: $1) }
    }

    /// The tasks of the scheduler, as the ledger has them.
    package func tasks() async throws -> [TaskStatus] { try await ask { try await $0.status(of: $1) } }
}
