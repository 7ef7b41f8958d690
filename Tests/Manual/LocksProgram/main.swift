// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let options = LockOptions(ttl: .seconds(20), wait: .seconds(5))
try await redlock.withLock("invoices/42", options: options) { lease in
    try lease.requireValid(for: .seconds(2))  // throws unless more than two seconds are left
    let rival = try await redlock.withLockIfAvailable("invoices/42") { _ in "got the lock" }
    print("a rival \(rival ?? "was refused")")
}
await redlock.shutdown()
