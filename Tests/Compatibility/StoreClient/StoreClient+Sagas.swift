// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import MicroservicesCoordination
import Redlock

extension StoreClient {
    /// Prints what a guard, a barrier and the log already have, and then writes to each.
    static func runSaga(_ id: SagaID, at url: String, crashes: Bool) async throws {
        let call = SagaCall(
            saga: id,
            step: "direct",
            operation: .action,
            shard: "direct",
            fencingToken: grant.fencingToken,
            deadline: Date() + 60
        )
        guard !url.hasPrefix("redis") else {
            let store = try RedisGuard(url)
            print(try await store.highestToken(of: "report")?.rawValue ?? 0)
            _ = try await store.write(grant, .command("SET", "report", "sent"))
            return print(
                try await RedisSagaBarrier(url).run(call, script: "redis.call('INCR', KEYS[1])", keys: ["effects"]).kind
            )
        }
        let database = try await openDatabase(url)
        print(try await database.highestToken(of: "report")?.rawValue ?? 0)
        try await database.write(under: grant) { _ in }
        let (log, barrier) = (try await SagaLog(database), try await SagaBarrier(database))
        print(try await barrier.run(call) { _ in }.kind)
        let order = try SagaDefinition<Int>(
            "order",
            version: 1,
            shards: 1,
            stages: [
                .retriable("pay", .transaction(in: barrier) { _, _ in print("pay") }),
                .retriable("ship", .call("carrier") { _ -> Void in if crashes { _exit(0) } else { print("ship") } }),
            ]
        )
        print(try await log.start(order, id: id, 7) ? "started" : "known")
        async let _ = coordinate(order, in: log)
        if case .completed = try await log.result(of: id) { print("completed") }
    }

    static func runWaitingSaga(_ id: SagaID, in database: any SQLDatabase) async throws {
        let refund = try SagaDefinition<Int>(
            "refund",
            version: 1,
            shards: 1,
            stages: [
                .sleep("delay", for: .milliseconds(1)), .event("approved", timeout: .seconds(86_400)),
                .retriable("pay", .call("bank") { _ -> Void in print("pay") }),
            ]
        )
        try await startOrApprove(id, of: refund, in: database)
    }

    /// Prints the number of marks before and after.
    static func runMarkingSaga(_ id: SagaID, in database: any SQLDatabase) async throws {
        let barrier = try await SagaBarrier(database)
        let mark = SagaAction<Int>.transaction(in: barrier) { saga, transaction in
            _ = try transaction.mark("accounts/ann", for: saga.call, ifMarked: .refuse)
        }
        let loan = try SagaDefinition<Int>(
            "loan",
            version: 1,
            shards: 1,
            stages: [
                .step("mark", mark, compensation: .transaction(in: barrier) { _, _ in }),
                .event("approved", timeout: .seconds(86_400)),
                .retriable("pay", .call("bank") { _ -> Void in print("pay") }),
            ]
        )
        print(try await database.read { try $0.marks(on: "accounts/ann").count })
        try await startOrApprove(id, of: loan, in: database)
        print(try await database.read { try $0.marks(on: "accounts/ann").count })
    }

    /// Runs a new saga until it waits for an event; if the log already has the saga, sends the event and completes it.
    private static func startOrApprove(_ id: SagaID, of saga: SagaDefinition<Int>, in database: any SQLDatabase)
        async throws
    {
        let log = try await SagaLog(database)
        let isNew = try await log.start(saga, id: id, 7)
        async let _ = coordinate(saga, in: log)
        if isNew { return try await Task.sleep(for: .seconds(3)) }
        try await log.signal(id, event: "approved", payload: ["limit": 500])
        if case .completed = try await log.result(of: id) { print("completed") }
    }

    static func coordinate(_ saga: some SagaDefining, in log: SagaLog) async throws {
        let nodes = (environment["REDLOCK_REDIS"] ?? "").split(separator: ",").map(String.init)
        try await SagaCoordinator(log, redlock: RedlockClient(nodes: nodes), definitions: [saga]).run()
    }
}
