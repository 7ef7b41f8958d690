// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import InventoryManagement
import LeaderElection
import Logging
import MicroservicesCoordination
import PlatformLibc
import Redlock
import ResourceAllocation
import ServiceLifecycle
import SessionManagement
import TaskScheduling
import UnixSignals

/// A service with all six modules in a random order, for `terminations.py`: `AllModulesService LABEL STORE NODES GRACE`.
///
/// It prints a line once it handles TERM.
@main
enum AllModulesService {
    private struct DriverError: Error {}

    /// Repeats requests until the shutdown, as the handlers of a server would.
    private struct Traffic: Service {
        let requests: [@Sendable () async throws -> Void]

        func run() async throws {
            print("running")
            fflush(nil)
            await withDiscardingTaskGroup { group in
                for request in requests {
                    group.addTask {
                        while !Task.isShuttingDownGracefully, !Task.isCancelled {
                            try? await request()
                            try? await Task.sleep(for: .milliseconds(50))
                        }
                    }
                }
            }
        }
    }

    /// Works briefly or for a minute, and throws an error of its own when it is stopped.
    @Sendable private static func work() async throws {
        let duration: Duration = Int.random(in: 0..<4) == 0 ? .seconds(60) : .milliseconds(.random(in: 0...300))
        do {
            guard Bool.random() else { return try await Task.sleep(for: duration) }
            try await cancelWhenGracefulShutdown { try await Task.sleep(for: duration) }
        } catch {
            throw DriverError()
        }
    }

    static func main() async throws {
        let words: [String] = CommandLine.arguments
        guard let address = StoreAddress(words[2]), let grace = Int(words[4]) else { throw UsageError("bad arguments") }
        var configuration: RedlockConfiguration = RedlockConfiguration(label: words[1])
        configuration.shutdownGrace = .seconds(grace)
        var logger: Logger = Logger(label: words[1]) { StreamLogHandler.standardError(label: $0) }
        logger.logLevel = .warning
        let nodes: [String] = words[3].split(separator: ",").map(String.init)
        let redlock: RedlockClient = try RedlockClient(nodes: nodes, configuration: configuration, logger: logger)
        let services: [any Service] = try await services(of: redlock, on: address.openDatabase(), named: words[1])
        try await ServiceGroup(services: services.shuffled(), gracefulShutdownSignals: [.sigterm], logger: logger).run()
    }

    private static func services(of redlock: RedlockClient, on database: any SQLDatabase, named name: String)
        async throws -> [any Service]
    {
        let elector: LeaderElector = try LeaderElector(redlock, name: "leader", identity: name)
        let ledger: ScheduleLedger = try await ScheduleLedger.sql(database)
        let scheduler: TaskScheduler = try TaskScheduler(redlock, name: "shop", ledger: ledger, worker: name)
        for number in 0..<4 {
            try scheduler.add(ScheduledTask("task-\(number)", schedule: .every(.seconds(1))) { _ in try await work() })
        }
        let log: SagaLog = try await SagaLog(database)
        let order: SagaDefinition<Int> = try SagaDefinition(
            "order",
            version: 1,
            shards: 4,
            retryPolicy: SagaRetryPolicy(attempts: 1),
            stages: [.pivot("charge", .call("bank") { _ in try await work() }).timeout(.seconds(600))]
        )
        let stock: Inventory = try await Inventory(database, redlock: redlock)
        try await stock.receive([StockLine("seat", 1_000)], at: "hall", key: IdempotencyKey(name, created: Date()))
        let pool: ResourcePool = try await ResourcePool("lab", in: database, redlock: redlock)
        try await pool.define((0..<3).map { UnitDefinition("board-\($0)", kind: "board", protectedBy: .isolation) })
        let sessions: SessionManager = try SessionManager(store: await .sql(database), redlock: redlock)
        let cookies: [String] = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: name) }
            .setCookieHeaders.map { String($0.prefix { $0 != ";" }) }
        let traffic: Traffic = Traffic(requests: [
            { try await redlock.withLock("importer") { _ in try await work() } },
            { try await pool.withClaim(UnitRequest("board")) { _ in try await work() } },
            { _ = try await log.result(of: log.start(order, key: UUID().uuidString, 1)) },
            {
                _ = try await sessions.withSession(cookieHeaders: cookies, access: .exclusive()) { _ in try await work()
                }
            },
            {
                try await stock.withTurn(in: "sale", size: 4) {
                    let key: IdempotencyKey = IdempotencyKey(UUID().uuidString, created: Date())
                    _ = try await stock.reserve([StockLine("seat", 1)], for: .seconds(1), key: key)
                    try await work()
                }
            },
        ])
        return [
            redlock, elector.service { _ in try await work() }, scheduler, stock, traffic,
            pool.cleaner(for: "board", benchAfter: 1) { _ in try await work() },
            try await SagaCoordinator(log, redlock: redlock, definitions: [order]),
        ]
    }
}
