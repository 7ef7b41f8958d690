// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import InventoryManagement
    import LeaderElection
    import MicroservicesCoordination
    import Redlock
    import RedlockTesting
    import ResourceAllocation
    import SessionManagement
    import TaskScheduling
    import TestSupport
    import Testing

    /// The in-memory client with each module.
    @Suite(.timeLimit(.minutes(3)))
    struct InMemoryExamples {
        @Test
        func locks() async throws {
            let locks = try await InMemoryLocks()
            let (mine, theirs) = (locks.makeClient(), locks.makeClient())
            let error = await #expect(throws: RedlockError.self) {
                try await mine.withLock("invoices/42", ttl: .seconds(30)) { lease in
                    let rival = try await theirs.tryAcquire("invoices/42")
                    await locks.loseLease(on: "invoices/42")
                    #expect(rival == nil && Task.isCancelled && !lease.isValid)
                }
            }
            #expect(error?.code == .lost)
        }

        @Test
        func election() async throws {
            let (locks, leaders) = (try await InMemoryLocks(), Shared<[Int]>([]))
            let clients = [locks.makeClient(), locks.makeClient()]
            let tasks = clients.enumerated().map { number, client in
                Task {
                    let elector = try LeaderElector(client, name: "leader", identity: "\(number)") {
                        (try? await Task.sleep(for: .milliseconds(10))) != nil
                    }
                    try await elector.run { _ in
                        leaders.change { $0.append(number) }
                        try await Task.sleep(for: .seconds(600))
                    }
                }
            }
            defer { for task in tasks { task.cancel() } }
            try await eventually { leaders.value.count == 1 }
            await locks.advance(by: .seconds(60))
            #expect(leaders.value.count == 1)
            await locks.dropQuorum(for: clients[leaders.value[0]])
            await locks.advance(by: .seconds(20))
            try await eventually { leaders.value.count == 2 }
            await locks.restoreQuorum()
            #expect(try await clients[leaders.value[0]].tryAcquire("other") != nil)
        }

        @Test
        func storesHaveTheDateOfTheLocks() async throws {
            let locks = try await InMemoryLocks()
            let sessions = try SessionManager(store: .inMemory(), redlock: locks.makeClient())
            let cookies = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "ann") }
                .setCookieHeaders
            await locks.jump(by: .seconds(400 * 86_400))
            #expect(try await sessions.withSession(cookieHeaders: cookies) { $0.user }.value == nil)
            let row = try await locks.makeDatabase().run(
                "SELECT CURRENT_TIMESTAMP AS now, julianday('1970-01-01') AS epoch"
            )[0]
            #expect(try abs(locks.date.timeIntervalSince(row.get("now"))) < 60 && locks.date > .now + 86_400)
            #expect(try row.get("epoch") == 2_440_587.5)
        }

        @Test(arguments: [false, true])
        func scheduler(usesSQL: Bool) async throws {
            let (locks, runs) = (try await InMemoryLocks(), Shared(0))
            let ledger = usesSQL ? try await ScheduleLedger.sql(locks.makeDatabase()) : .inMemory()
            let scheduler = try TaskScheduler(locks.makeClient(), name: "jobs", ledger: ledger, worker: "one")
            try scheduler.add(ScheduledTask("report", schedule: .cron("*/30 * * * *")) { _ in runs.change { $0 += 1 } })
            let task = Task { try await scheduler.run() }
            defer { task.cancel() }
            try await eventually { try await !ledger.status(of: "jobs").isEmpty }
            await locks.jump(by: .seconds(1_800))
            try await eventually { runs.value > 0 }
        }

        @Test
        func sagas() async throws {
            let locks = try await InMemoryLocks()
            let reserve = SagaAction<Int>.call("shop") { _ in }
            let (release, charge) = (reserve, reserve)
            let stages: [SagaStage<Int>] = [
                .step("reserve", reserve, compensation: release),
                .event("approved", timeout: .seconds(3 * 86_400)),
                .sleep("cooling-off", for: .seconds(14 * 86_400)),
                .pivot("charge", charge),
            ]
            let (order, id) = (try SagaDefinition("order", version: 1, stages: stages), SagaID())
            let log = try await SagaLog(locks.makeDatabase())
            let task = Task { try await SagaCoordinator(log, redlock: locks.makeClient(), definitions: [order]).run() }
            defer { task.cancel() }
            try await log.start(order, id: id, 1)
            try await log.signal(id, event: "approved", payload: ["limit": 500])
            try await eventually { try await log.status(of: id).steps[2].state == .waiting }
            await locks.jump(by: .seconds(14 * 86_400))
            try await eventually { try await log.status(of: id).state == .completed }
        }

        @Test
        func poolsStockAndSessions() async throws {
            let locks = try await InMemoryLocks()
            let (redlock, database) = (locks.makeClient(), try await locks.makeDatabase())
            let pool = try await ResourcePool("lab", in: database, redlock: redlock)
            _ = try await pool.define([UnitDefinition("board", kind: "board", protectedBy: .isolation)])
            #expect(try await pool.withClaim(UnitRequest("board")) { $0.units.count } == 1)

            let stock = try await Inventory(database, redlock: redlock)
            _ = try await stock.receive(
                [StockLine("mug", 1)],
                at: "shop",
                key: IdempotencyKey("delivery", created: Date())
            )
            #expect(
                try await stock.withCount(of: "mug", at: "shop") { _ in
                    try await redlock.locks(matching: "inventory/*").count
                } == 1
            )

            let sessions = try await SessionManager(store: .sql(database), redlock: redlock)
            let cookies = try await sessions.withSession(cookieHeaders: []) { try $0.signIn(as: "ann") }
                .setCookieHeaders
            #expect(
                try await sessions.withSession(cookieHeaders: cookies, access: .exclusive()) { $0.user }.value == "ann"
            )
            let lease = try await redlock.acquire("a", renewal: .automatic)
            await locks.jump(by: .seconds(3_600))
            #expect(try await sessions.withSession(cookieHeaders: cookies) { $0.user }.value == nil)
            await #expect(throws: StorageError.self) { try await database.write(under: lease) { _ in } }
        }
    }
#endif
