// SPDX-License-Identifier: Apache-2.0

import Redlock
import RedlockTesting

let locks = try await InMemoryLocks()
let redlock = locks.makeClient()
do {
    try await redlock.withLock("invoices/42") { _ in
        await locks.loseLease(on: "invoices/42")
        print("cancelled:", Task.isCancelled)
    }
} catch RedlockError.lost {
    print("the lease was lost")
}
