// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import MicroservicesCoordination
import Redlock

struct Invoice: Codable, Equatable {
    let number: Int
}

let reminder = try DelayedJob("reminder") { (job: JobContext<Invoice>) in
    "reminded of invoice \(job.payload.number)"
}

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let log = try await SagaLog(SQLiteDatabase.inMemory())
let worker = try await SagaCoordinator(log, redlock: redlock, definitions: [reminder])
let working = Task { try await worker.run() }

try await log.enqueue(reminder, key: "42", Invoice(number: 42), at: Date() + 1)
if case .succeeded(let text) = try await log.result(of: reminder, key: "42") { print(text) }

worker.drain()
try await working.value
await redlock.shutdown()
