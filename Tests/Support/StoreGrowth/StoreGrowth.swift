// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import InventoryManagement
import MicroservicesCoordination
import Redlock
import RedlockTesting
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// Spreads operations on a module over 200 virtual days, with purges, and fails if its rows still grow at the end.
///
/// Usage: `StoreGrowth COUNT MODULE...`, with the modules tokens, stock, sagas, pools, sessions and schedule.
@main
struct StoreGrowth: Sendable {
    private static let roundCount: Int = 20
    private static let roundLength: Duration = .seconds(10 * 86_400)
    private static let retention: Duration = .seconds(30 * 86_400)

    let locks: InMemoryLocks
    let database: any SQLDatabase
    let client: RedlockClient
    let round: Int
    /// The number of operations in this round.
    let count: Int

    static func main() async throws {
        guard let total = CommandLine.arguments.dropFirst().first.flatMap({ Int($0) }) else {
            throw UsageError("no count")
        }
        #if SQLite
            for module in CommandLine.arguments.dropFirst(2) {
                let locks: InMemoryLocks = try await InMemoryLocks()
                let database: any SQLDatabase = try await locks.makeDatabase()
                var rows: [Int] = []
                for round in 0..<roundCount {
                    let client: RedlockClient = locks.makeClient()
                    let growth: StoreGrowth = StoreGrowth(
                        locks: locks,
                        database: database,
                        client: client,
                        round: round,
                        count: total / roundCount
                    )
                    try await growth.operate(on: module)
                    await client.shutdown()
                    rows.append(try await growth.rowCount())
                    await locks.jump(by: roundLength + .seconds(7_200))
                }
                print("\(module): \(rows)")
                let (middle, end): (Int, Int) = (rows[10..<15].reduce(0, +), rows[15...].reduce(0, +))
                guard middle > 0, end <= middle + middle / 10 else { exit(1) }
            }
        #else
            throw UsageError("\(total) operations need the trait SQLite")
        #endif
    }

    private func rowCount() async throws -> Int {
        try await database.read { transaction in
            try transaction.rows("SELECT name FROM sqlite_master WHERE type = 'table'").reduce(0) { total, table in
                let name: String = try table.get("name")
                return try total + (transaction.row("SELECT count(*) AS n FROM \(identifier: name)")?.get("n") ?? 0)
            }
        }
    }

    /// Runs the round's operations, some at a time; each gets a new name.
    private func repeating(width: Int = 50, _ operation: @escaping @Sendable (String) async throws -> Void) async throws
    {
        try await withThrowingDiscardingTaskGroup { group in
            for first in 0..<min(width, count) {
                group.addTask {
                    for number in stride(from: first, to: count, by: width) {
                        try await operation("\(round)-\(number)")
                    }
                }
            }
        }
    }

    private func operate(on module: String) async throws {
        switch module {
        case "tokens":
            try await repeating { name in
                try await client.withLock(name) { try await database.write(under: $0) { _ in } }
            }
            try await database.purgeTokens(olderThan: Self.retention)
        case "stock": try await sell()
        case "sagas": try await runSagas()
        case "pools":
            let pool: ResourcePool = try await ResourcePool(
                "lab",
                in: database,
                redlock: client,
                configuration: ResourcePool.Configuration(historyLife: Self.retention)
            )
            try await pool.define((0..<50).map { UnitDefinition("unit-\($0)", kind: "unit", protectedBy: .isolation) })
            try await repeating(width: 20) { _ in try await pool.withClaim(UnitRequest("unit")) { _ in } }
        case "sessions":
            let sessions: SessionManager = try SessionManager(store: await .sql(database), redlock: client)
            try await repeating { name in
                _ = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: name) }
            }
        case "schedule": try await runTasks()
        default: throw UsageError("there is no module \(module)")
        }
    }

    private func sell() async throws {
        let stock: Inventory = try await Inventory(database, redlock: client)
        try await stock.receive(
            [StockLine("mug", count)],
            at: "hall",
            key: IdempotencyKey("\(round)", created: locks.date)
        )
        try await repeating { name in
            let key: IdempotencyKey = IdempotencyKey(name, created: locks.date)
            try await stock.commit(stock.reserve([StockLine("mug", 1)], for: .seconds(600), key: key).key)
        }
        try await stock.purgeKeys(olderThan: Self.retention)
        try await stock.purgeMovements(olderThan: Self.retention)
    }

    private func runSagas() async throws {
        let log: SagaLog = try await SagaLog(database, runtime: client.runtime)
        var barrier: SagaBarrier = try await SagaBarrier(database)
        barrier.runtime = client.runtime
        let order: SagaDefinition<Int> = try SagaDefinition(
            "order",
            version: 1,
            shards: 2,
            stages: [.pivot("charge", .transaction(in: barrier) { _, _ -> Void in })]
        )
        let coordinator: SagaCoordinator = try await SagaCoordinator(log, redlock: client, definitions: [order])
        async let running: Void = coordinator.run()
        try await repeating(width: 500) { _ in
            let id: SagaID = SagaID(at: UnixTime(locks.date))
            try await log.start(order, id: id, 1)
            _ = try await log.result(of: id)
        }
        coordinator.drain()
        try await running
        try await log.purge(olderThan: Self.retention)
        try await barrier.purge(olderThan: Self.retention)
    }

    /// Runs tasks whose names change in each round, as if each release replaced them.
    private func runTasks() async throws {
        let ledger: ScheduleLedger = try await ScheduleLedger.sql(database)
        let scheduler: TaskScheduler = try TaskScheduler(client, name: "shop", ledger: ledger, worker: "one")
        let (runs, run): (AsyncStream<Void>, AsyncStream<Void>.Continuation) = AsyncStream.makeStream()
        let taskCount: Int = min(count, 250)
        for number in 0..<taskCount {
            try scheduler.add(
                ScheduledTask("\(round)-\(number)", schedule: .every(.milliseconds(100))) { _ in run.yield() }
            )
        }
        async let running: Void = scheduler.run()
        for await _ in runs.prefix(count) {}
        scheduler.drain()
        try await running
        try await ledger.purge("shop", olderThan: Self.retention)
    }
}
