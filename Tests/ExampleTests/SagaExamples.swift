// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL && Hummingbird && AsyncHTTPClient

    import FencedStorage
    import Foundation
    import Hummingbird
    import InventoryManagement
    import LocalRedis
    import Logging
    import MicroservicesCoordination
    import Redlock
    import SagaHTTP
    import SagaTesting
    import ServiceLifecycle
    import ServiceSupport
    import TestSupport
    import Testing
    import UnixSignals

    /// What the articles about sagas show.
    @Suite(.timeLimit(.minutes(3)))
    struct SagaExamples {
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

        private func withClient(_ body: (RedlockClient) async throws -> Void) async throws {
            try await withLocalRedis(nodes: 1) { redis in
                try await RedlockClient.enrolNewSet(nodes: redis.urls)
                let redlock = try RedlockClient(nodes: redis.urls)
                try await body(redlock)
                await redlock.shutdown()
            }
        }

        @Test
        func firstSaga() async throws {
            try await withClient { redlock in
                let (checking, savings) = try await (SQLiteDatabase.inMemory(), SQLiteDatabase.inMemory())
                for database in [checking, savings] {
                    try await database.run("CREATE TABLE accounts AS SELECT 'ann' AS name, 1000 AS cents")
                }
                let transfer = try await makeTransfer(
                    from: SagaBarrier(checking, name: "checking"),
                    to: SagaBarrier(savings, name: "savings")
                )
                let log = try await SagaLog(checking)
                let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [transfer])
                async let coordinating: Void = coordinator.run()

                let id = SagaID()  // Keep it: a second start with this ID is the same saga.
                try await log.start(transfer, id: id, Transfer(account: "ann", cents: 250))
                let result = try await log.result(of: id)  // completed, compensated or stuck

                coordinator.drain()
                try await coordinating
                #expect(try await log.status(of: id).result == result)
                #expect(try await savings.run("SELECT cents FROM accounts")[0].get("cents") == 1_250)
            }
        }

        func serve(_ redlock: RedlockClient, _ coordinator: SagaCoordinator, _ logger: Logger) async throws {
            let services: [any Service] = [redlock, coordinator]
            try await ServiceGroup(services: services, gracefulShutdownSignals: [.sigterm], logger: logger).run()
        }

        @Test
        func crashPoints() async throws {
            struct MoneyChanged: Error { let total: Int }

            try await SagaCrashTester.exhaust(isInPairs: false) { site in
                let table: SQL = "CREATE TABLE accounts AS SELECT 'ann' AS name, 1000 AS cents"
                let checking = try await site.barrier("checking") { try $0.run(table) }
                let savings = try await site.barrier("savings") { try $0.run(table) }
                let transfer = try makeTransfer(from: checking, to: savings)
                return SagaTestCase(transfer, Transfer(account: "ann", cents: 250)) { _ in
                    var total = 0
                    for bank in [checking, savings] {
                        total += try await bank.database.run("SELECT cents FROM accounts")[0].get("cents", as: Int.self)
                    }
                    if total != 2_000 { throw MoneyChanged(total: total) }
                }
            }
        }

        func isolate(_ bank: SagaBarrier) -> [SagaStage<Transfer>] {
            let mark = SagaAction<Transfer>.transaction(in: bank) { saga, transaction in
                _ = try transaction.mark("accounts/\(saga.input.account)", for: saga.call, ifMarked: .wait)
            }
            let unmark = SagaAction<Transfer>.transaction(in: bank) { saga, transaction in
                try transaction.removeMarks(of: saga.id)
            }
            let stages: [SagaStage<Transfer>] = [
                .step("mark", mark, compensation: unmark),
                .pivot("debit", book(-1, at: bank)).locking { ["limits/\($0.account)", "limits/all"] },
                .retriable("unmark", unmark),
            ]
            return stages
        }

        func serveRooms(_ barrier: SagaBarrier) async throws {
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("book") { request, _ in
                let call = try request.sagaCall
                return try await barrier.run(call) { _ = try $0.run("INSERT INTO bookings VALUES (\(call.saga))") }
            }
            router.post("cancel") { request, _ in
                let call = try request.sagaCall
                return try await barrier.compensate(call) {
                    try $0.run("DELETE FROM bookings WHERE saga = \(call.saga)")
                }
            }
            try await Application(router: router).runService()
        }

        func bookRoom() throws -> SagaStage<Transfer> {
            let hotel = try HTTPParticipant(name: "hotel", url: "http://localhost:8080")
            return .step("room", .post("book", to: hotel), compensation: .post("cancel", to: hotel))
        }

        func migrate(_ stages: [SagaStage<Transfer>]) throws -> SagaDefinition<Transfer> {
            struct TransferInEuros: Codable {
                let account: String
                let euros: Int
            }

            let transfer = try SagaDefinition("transfer", version: 2, stages: stages)
                .migrating(from: 1) { (old: TransferInEuros) in Transfer(account: old.account, cents: old.euros * 100) }
            return transfer
        }

        func usePoints(at url: String) async throws -> SagaAction<Transfer> {
            let points = try await RedisSagaBarrier(url)
            let script = """
                if tonumber(redis.call('GET', KEYS[1]) or 0) < 10 then return abort('too few points') end
                return redis.call('DECRBY', KEYS[1], 10)
                """
            let spend = SagaAction<Transfer>.call("points") { saga in
                try await points.run(saga.call, script: script, keys: ["points/\(saga.input.account)"])
            }
            return spend
        }

        @Test
        func anOrderOverFourServices() async throws {
            typealias Example = OrderSagaExample
            try await withPostgreSQL { server in
                try await withFolder { folder in
                    let (shop, bank) = try await (
                        PostgreSQLDatabase(server.url), PostgreSQLDatabase(server.newDatabase("bank"))
                    )
                    let parcels = try await SQLiteDatabase(path: folder.appending(path: "parcels.db").path)
                    try await shop.run("CREATE TABLE orders (id text PRIMARY KEY, state text)")
                    try await bank.run("CREATE TABLE accounts (name, cents) AS VALUES ('ann', 1500), ('shop', 0)")
                    try await parcels.run("CREATE TABLE parcels (number integer PRIMARY KEY, saga text)")
                    let (inventory, log) = try await (Inventory(shop), SagaLog(shop))
                    try await inventory.receive(
                        [StockLine("mug", 5)],
                        at: "main",
                        key: IdempotencyKey("delivery", created: Date())
                    )

                    func order(by definition: SagaDefinition<Example.Order>, _ redlock: RedlockClient) async throws {
                        let coordinator = try await SagaCoordinator(log, redlock: redlock, definitions: [definition])
                        async let coordinating: Void = coordinator.run()
                        let first = SagaID()
                        let orders = [
                            (first, 2, "parcel 1 is on its way"), (first, 2, "parcel 1 is on its way"),
                            (SagaID(), 2, "charge was refused: too little money"),
                            (SagaID(), 4, "hold was refused: insufficient stock of mug: 3 of 4"),
                        ]
                        for (id, mugs, answer) in orders {
                            let order = Example.Order(buyer: "ann", lines: [StockLine("mug", mugs)], cents: 500 * mugs)
                            #expect(try await Example.submit(order, as: id, definition, log, shop) == answer)
                        }
                        coordinator.drain()
                        try await coordinating
                    }
                    try await withService(Example.stockRoutes(SagaBarrier(shop), inventory)) { stock in
                        try await withService(Example.paymentRoutes(SagaBarrier(bank))) { payments in
                            try await withService(Example.shippingRoutes(SagaBarrier(parcels))) { shipping in
                                let definition = try await Example.placeOrder(
                                    orders: SagaBarrier(shop, name: "orders"),
                                    stock: HTTPParticipant(name: "stock", url: stock),
                                    payments: HTTPParticipant(name: "payments", url: payments),
                                    shipping: HTTPParticipant(name: "shipping", url: shipping)
                                )
                                try await withClient { try await order(by: definition, $0) }
                            }
                        }
                    }
                    #expect(try await inventory.levels().map { [$0.onHand, $0.held] } == [[3, 0]])
                    #expect(
                        try await bank.run("SELECT cents FROM accounts ORDER BY name").map { try $0.get("cents") } == [
                            500, 1_000,
                        ]
                    )
                    #expect(
                        try await shop.run("SELECT state FROM orders ORDER BY state").map { try $0.get("state") } == [
                            "cancelled", "cancelled", "paid",
                        ]
                    )
                }
            }
        }
    }

#endif
