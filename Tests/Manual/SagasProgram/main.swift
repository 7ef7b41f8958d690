// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import MicroservicesCoordination
import Redlock

struct Transfer: Codable, Equatable {
    let account: String
    let cents: Int
}

func book(_ sign: Int, at bank: SagaBarrier) -> SagaAction<Transfer> {
    .transaction(in: bank) { saga, transaction in
        let (name, change) = (saga.input.account, sign * saga.input.cents)
        let count = try transaction.run(
            "UPDATE accounts SET cents = cents + \(change) WHERE name = \(name) AND cents + \(change) >= 0"
        )
        if count == 0 { throw SagaFailure.abort(reason: "no such account, or too little money") }
    }
}

func makeTransfer(from source: SagaBarrier, to target: SagaBarrier) throws -> SagaDefinition<Transfer> {
    try SagaDefinition(
        "transfer",
        version: 1,
        stages: [
            .step("debit", book(-1, at: source), compensation: book(+1, at: source)),
            .pivot("credit", book(+1, at: target)),
        ]
    )
}

let nodes = ProcessInfo.processInfo.environment["REDLOCK_REDIS"] ?? ""
let redlock = try await RedlockClient.setUp(nodes: nodes)
let (checking, savings) = try await (SQLiteDatabase.inMemory(), SQLiteDatabase.inMemory())
for database in [checking, savings] {
    try await database.run("CREATE TABLE accounts AS SELECT 'ann' AS name, 1000 AS cents")
}
let transfer = try await makeTransfer(from: SagaBarrier(checking), to: SagaBarrier(savings))
let log = try await SagaLog(checking)
let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [transfer])
let coordinating = Task { try await coordinator.run() }

let id = SagaID()  // Keep it: a second start with this ID is the same saga.
try await log.start(transfer, id: id, Transfer(account: "ann", cents: 250))
if case .completed = try await log.result(of: id) {
    print(try await savings.run("SELECT cents FROM accounts")[0].get("cents", as: Int.self), "cents saved")
}
coordinator.drain()
try await coordinating.value
await redlock.shutdown()
