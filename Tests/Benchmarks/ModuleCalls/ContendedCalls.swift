// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import InventoryManagement
import LeaderElection
import MicroservicesCoordination
import Redlock
import ResourceAllocation
import SessionManagement
import Synchronization
import TaskScheduling

/// The main call of each module, on a set of keys that the callers take in turn.
struct ContendedCalls: Sendable {
    private typealias KeyedCall = @Sendable (_ key: Int) async throws -> Void

    private static let callCount: Atomic<Int> = Atomic(0)

    let database: any SQLDatabase
    let redlock: RedlockClient
    let keyCount: Int

    func call(named name: String) async throws -> ModuleCalls.Call {
        let call: KeyedCall = try await keyedCall(named: name)
        return { try await call(Self.callCount.add(1, ordering: .relaxed).oldValue % keyCount) }
    }

    private func keyedCall(named name: String) async throws -> KeyedCall {
        switch name {
        case "lock": { try await redlock.withLock("key-\($0)") { _ in } }
        case "slot": { try await redlock.withSlot(of: "key-\($0)", limit: 4) { _ in } }
        case "several-names": { try await redlock.withLock(["from-\($0)", "to-\($0)"]) { _ in } }
        case "election":
            { try await LeaderElector(redlock, name: "key-\($0)", identity: "one").withLeadership { _ in } }
        case "trigger": try await trigger()
        case "reserve": try await reserve()
        case "turn": try await turn()
        case "session": try await session()
        case "claim": try await claim()
        case "saga": try await saga()
        default: throw UsageError("there is no call \(name)")
        }
    }

    private func trigger() async throws -> KeyedCall {
        let ledger: ScheduleLedger = try await ScheduleLedger.sql(database)
        let scheduler: TaskScheduler = try TaskScheduler(redlock, name: "bench", ledger: ledger, worker: "bench")
        for key in 0..<keyCount { try scheduler.add(ScheduledTask("key-\(key)", schedule: .cron("@yearly")) { _ in }) }
        async let running: Void = scheduler.run()
        while try await ledger.status(of: "bench").count < keyCount { try await Task.sleep(for: .milliseconds(200)) }
        scheduler.drain()
        try await running
        // The callers share their idempotency key, because a task accepts few waiting triggers.
        return { _ = try await ledger.trigger("key-\($0)", in: "bench", key: "once") }
    }

    private func reserve() async throws -> KeyedCall {
        let stock: Inventory = try await Inventory(database)
        for start in stride(from: 0, to: keyCount, by: 100) {
            let lines: [StockLine] = (start..<min(start + 100, keyCount)).map { StockLine("key-\($0)", 1_000_000) }
            try await stock.receive(lines, at: "hall", key: IdempotencyKey("delivery-\(start)", created: Date()))
        }
        return {
            let order: IdempotencyKey = IdempotencyKey(UUID().uuidString, created: Date())
            _ = try await stock.reserve([StockLine("key-\($0)", 1)], for: .seconds(900), key: order)
        }
    }

    private func turn() async throws -> KeyedCall {
        let stock: Inventory = try await Inventory(database)
        return { try await stock.withTurn(in: "key-\($0)", size: 50) {} }
    }

    private func session() async throws -> KeyedCall {
        let sessions: SessionManager = try SessionManager(store: await .sql(database))
        let views: SessionKey<Int> = SessionKey("views", default: 0, .counter)
        var cookies: [[String]] = []
        for _ in 0..<keyCount {
            let headers: [String] = try await sessions.withSession(cookieHeaders: []) {
                try $0.update(views) { $0 += 1 }
            }
            .setCookieHeaders
            cookies.append(headers.map { String($0.prefix { $0 != ";" }) })
        }
        return { [cookies] in
            _ = try await sessions.withSession(cookieHeaders: cookies[$0]) { try $0.update(views) { $0 += 1 } }
        }
    }

    private func claim() async throws -> KeyedCall {
        let pool: ResourcePool = try await ResourcePool("lab-\(keyCount)", in: database, redlock: redlock)
        try await pool.define(
            (0..<keyCount).map {
                UnitDefinition("key-\($0)", kind: "board", protectedBy: .processGroup, needsCleaning: false)
            }
        )
        return { _ in try await pool.withClaim(UnitRequest("board")) { _ in } }
    }

    private func saga() async throws -> KeyedCall {
        let log: SagaLog = try await SagaLog(database)
        let step: SagaStage<Int> = .pivot("pay", .call("bank") { _ -> Void in }).locking { ["key-\($0)"] }
        let definition: SagaDefinition<Int> = try SagaDefinition("bench", version: 1, stages: [step])
        await ModuleCalls.start(try SagaCoordinator(log, redlock: redlock, definitions: [definition]))
        return { key in
            let id: SagaID = SagaID()
            try await log.start(definition, id: id, key)
            _ = try await log.result(of: id)
        }
    }
}
