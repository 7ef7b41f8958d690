// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock
import ResourceAllocation

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let lab = try await ResourcePool("lab", in: SQLiteDatabase.inMemory(), redlock: redlock)
try await lab.define(["board-1", "board-2"].map { UnitDefinition($0, kind: "imx8", protectedBy: .isolation) })

let request = UnitRequest([UnitNeed("imx8", count: 2)])
try await lab.withClaim(request, named: "job-42", wait: .seconds(60)) { claim in
    print(claim.units.map(\.name).sorted())
}
await redlock.shutdown()
