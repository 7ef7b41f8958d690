// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import TaskScheduling

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let ledger = try await ScheduleLedger.sql(SQLiteDatabase(path: "billing.db"))
let scheduler = try TaskScheduler(redlock, name: "billing", ledger: ledger, worker: "billing-1")
try scheduler.add(
    ScheduledTask("invoices", schedule: .every(.seconds(2))) { [scheduler] run in
        print("\(run.task), attempt \(run.attempt)")
        scheduler.drain()  // ends this example
    }
)
try await scheduler.run()
await redlock.shutdown()
