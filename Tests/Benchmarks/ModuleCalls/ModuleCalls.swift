// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import InventoryManagement
import LeaderElection
import MicroservicesCoordination
import PlatformLibc
import Redlock
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// Repeats the main call of a module for `scale.py` and `contention.py`: `ModuleCalls CALL STORE NODES [KEYS]`.
///
/// For each line `COUNT CONCURRENCY` of its input, it makes that many calls, and then prints the seconds that they took.
/// With `KEYS`, the calls are those of ``ContendedCalls``, spread over that many keys.
@main
enum ModuleCalls {
    typealias Call = @Sendable () async throws -> Void

    @MainActor private static var coordinators: [SagaCoordinator] = []
    @MainActor private static var services: [Task<Void, any Error>] = []

    static func main() async throws {
        let words = CommandLine.arguments
        let redlock = try RedlockClient(nodes: words[3].split(separator: ",").map(String.init))
        let database: any SQLDatabase = try await database(at: words[2])
        let call: Call =
            if let keyCount = words.dropFirst(4).first.flatMap({ Int($0) }) {
                try await ContendedCalls(database: database, redlock: redlock, keyCount: keyCount).call(named: words[1])
            } else {
                try await call(named: words[1], database, redlock)
            }
        while let numbers = readLine()?.split(separator: " ").compactMap({ Int($0) }) {
            let time = try await ContinuousClock().measure {
                for _ in 0..<numbers[0] / numbers[1] {
                    try await withThrowingDiscardingTaskGroup { group in
                        for _ in 0..<numbers[1] { group.addTask(operation: call) }
                    }
                }
            }
            print(time / .seconds(1))
            fflush(nil)
        }
        for coordinator in coordinators { coordinator.drain() }
        for task in services { try await task.value }
        await redlock.shutdown()
    }

    /// Runs a coordinator until the input ends.
    @MainActor
    static func start(_ coordinator: SagaCoordinator) {
        coordinators.append(coordinator)
        services.append(Task.detached { try await coordinator.run() })
    }

    private static func database(at address: String) async throws -> any SQLDatabase {
        #if SQLite && PostgreSQL
            if address.hasPrefix("sqlite:") { return try await SQLiteDatabase(path: String(address.dropFirst(7))) }
            return try await PostgreSQLDatabase(address)
        #else
            throw UsageError("build it with the traits SQLite and PostgreSQL")
        #endif
    }

    @MainActor
    private static func call(named name: String, _ database: any SQLDatabase, _ redlock: RedlockClient) async throws
        -> Call
    {
        switch name {
        case "withLock":
            return { try await redlock.withLock("bench") { _ in } }
        case "withLeadership":
            let elector = try LeaderElector(redlock, name: "bench", identity: "bench")
            return { try await elector.withLeadership { _ in } }
        case "fenced-write":
            return {
                try await redlock.withLock("bench") { lease in
                    _ = try await database.write(under: lease) {
                        try $0.run("UPDATE stock_memory SET oldest_key_ms = 0")
                    }
                }
            }
        case "reserve-and-commit":
            let stock = try await Inventory(database)
            return {
                let key = IdempotencyKey(UUID().uuidString, created: Date())
                _ = try await stock.reserve([StockLine("bestseller", 1)], for: .seconds(60), key: key)
                try await stock.commit(key)
            }
        case "withSession":
            let sessions = try SessionManager(store: await .sql(database))
            let views = SessionKey("views", default: 0, .counter)
            let first = try await sessions.withSession(cookieHeaders: []) { try $0.update(views) { $0 += 1 } }
            let cookies = first.setCookieHeaders.map { String($0.prefix { $0 != ";" }) }
            return { _ = try await sessions.withSession(cookieHeaders: cookies) { try $0.update(views) { $0 += 1 } } }
        case "withClaim":
            let pool = try await ResourcePool("lab", in: database, redlock: redlock)
            return { try await pool.withClaim(UnitRequest("board")) { _ in } }
        case "trigger-and-cancel":
            let ledger = try await ScheduleLedger.sql(database)
            return {
                try await ledger.trigger("job-3", in: "bench", key: UUID().uuidString)
                try await ledger.cancel("job-3", in: "bench")
            }
        case "saga":
            let log = try await SagaLog(database)
            let definition = try SagaDefinition<Int>(
                "bench",
                version: 1,
                stages: [.pivot("pay", .call("bank") { _ -> Void in })]
            )
            start(try await SagaCoordinator(log, redlock: redlock, definitions: [definition]))
            return {
                let id = SagaID()
                try await log.start(definition, id: id, 1)
                _ = try await log.result(of: id)
            }
        default: throw UsageError("there is no call \(name)")
        }
    }
}
