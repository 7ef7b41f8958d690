// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let database = try await SQLiteDatabase.inMemory()
try await database.run("CREATE TABLE invoices AS SELECT 'open' AS state")

let stale = try await redlock.withLock("invoices/42") { ReceivedGrant(FencedResource($0.resource), $0.fencingToken) }
try await redlock.withLock("invoices/42") { lease in
    try await database.write(under: lease) { _ = try $0.run("UPDATE invoices SET state = 'sent'") }
}
do {
    try await database.write(under: stale) { _ = try $0.run("UPDATE invoices SET state = 'void'") }
} catch is StaleGrantError {
    print("the earlier holder was rejected")
}
await redlock.shutdown()
