// SPDX-License-Identifier: Apache-2.0

import Foundation
import LeaderElection
import Redlock

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let elector = try LeaderElector(redlock, name: "scheduler", identity: "scheduler-1")
try await elector.withLeadership { term in
    print("\(term.leader.identity) leads")
}
await redlock.shutdown()
