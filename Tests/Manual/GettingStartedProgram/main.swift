// SPDX-License-Identifier: Apache-2.0

import Foundation
import Redlock

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
try await redlock.withLock("invoices/42") { lease in
    print("holding \(lease.resource)")
}
await redlock.shutdown()
