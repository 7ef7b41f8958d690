// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import FencedStorage
    import Foundation
    import InventoryManagement
    import MicroservicesCoordination
    import RedlockTesting
    import SagaTesting
    import TestSupport
    import Testing

    /// The manual's checkout never charges a buyer who gets no seat.
    @Suite(.timeLimit(.minutes(10)))
    struct SeatCheckoutExample {
        private typealias Action = SagaAction<[StockLine]>
        private typealias Definition = SagaDefinition<[StockLine]>

        private struct WrongCount: Error {
            let charges: Int, seatsLeft: Int
        }

        private static let seat = [StockLine("seat", 1)]

        private func makeCheckout(_ stock: Inventory, _ charge: Action) throws -> Definition {
            let sell = SagaAction<[StockLine]>.call("stock") { saga -> Void in
                let key = IdempotencyKey("\(saga.id)", created: saga.id.created)
                do {
                    _ = try await stock.reserve(saga.input, for: .seconds(60), key: key)
                    try await stock.commit(key)
                } catch StockError.insufficient {
                    throw SagaFailure.abort(reason: "sold out")
                }
            }
            let restock = SagaAction<[StockLine]>.call("stock") { saga -> Void in
                do {
                    try await stock.release("\(saga.id)")  // This also blocks a late sale.
                } catch StockError.holdEnded {
                    let key = IdempotencyKey("\(saga.id)/undo", created: saga.id.created)
                    try await stock.takeBack(saga.input, of: "\(saga.id)", key: key, .cancelled)
                }
            }
            let checkout = try SagaDefinition(
                "checkout",
                version: 1,
                stages: [
                    .step("sell", sell, compensation: restock).retrying(SagaRetryPolicy(attempts: 20)),
                    .pivot("charge", charge).timeout(.seconds(60)),
                ]
            )
            return checkout
        }

        /// Returns a checkout that only holds the seat while it charges.
        private func makeHoldingCheckout(_ stock: Inventory, _ charge: Action) throws -> Definition {
            let reserve = Action.call("stock") { saga -> Void in
                let key = IdempotencyKey("\(saga.id)", created: saga.id.created)
                _ = try await stock.reserve(saga.input, for: .seconds(900), key: key)
            }
            let release = Action.call("stock") { saga -> Void in try await stock.release("\(saga.id)") }
            let sell = Action.call("stock") { saga -> Void in try await stock.commit("\(saga.id)") }
            return try Definition(
                "checkout",
                version: 1,
                stages: [
                    .step("reserve", reserve, compensation: release), .pivot("charge", charge),
                    .retriable("sell", sell),
                ]
            )
        }

        /// Sells the last seat under every fault, while a rival tries to buy it whenever the bank is called.
        private func exhaust(_ define: (Inventory, Action) throws -> Definition) async throws -> Int {
            try await SagaCrashTester.exhaust(
                isInPairs: ProcessInfo.processInfo.environment["REDLOCK_TEST_FULL"] != nil
            ) { site in
                let database = try await site.database("stock") { database in
                    let key = IdempotencyKey("launch", created: Date())
                    try await Inventory(database).receive(Self.seat, at: "hall", key: key)
                }
                let stock = try await Inventory(database)
                let (payers, rival) = (Shared<Set<String>>([]), IdempotencyKey("rival", created: Date()))
                let charge = Action.call("bank") { _ in
                    payers.change { $0.insert("buyer") }
                    do {
                        _ = try await stock.reserve(Self.seat, for: .seconds(900), key: rival)
                        try await stock.commit(rival)
                        payers.change { $0.insert("rival") }
                    } catch StockError.insufficient {}
                }
                return SagaTestCase(try define(stock, charge), Self.seat) { result in
                    let count = WrongCount(
                        charges: payers.value.count,
                        seatsLeft: try await stock.levels()[0].available
                    )
                    guard count.charges + count.seatsLeft == 1, (result.abort == nil) == payers.value.contains("buyer")
                    else { throw count }
                }
            }
        }

        @Test
        func noFaultChargesABuyerWithoutASeat() async throws {
            #expect(try await exhaust(makeCheckout) > 30)
        }

        @Test
        func aHoldAloneExpiresDuringAnOutage() async throws {
            let story = await #expect(throws: SagaCrashStory.self) { try await exhaust(makeHoldingCheckout) }
            #expect(story?.problem.hasPrefix("sell is stuck: a retry cannot help: insufficient") == true)
        }

        @Test(arguments: [("seat", SagaAbort.Cause.refused, "sold out"), ("withdrawn", .failed, "withdrawn")])
        func anOrderThatCannotBeFilledEndsImmediately(sku: String, cause: SagaAbort.Cause, reason: String) async throws
        {
            let locks = try await InMemoryLocks()
            let database = try await locks.makeDatabase()
            let (stock, log) = try await (Inventory(database), SagaLog(database))
            try await stock.define("seat", at: "hall")
            let checkout = try makeCheckout(stock, .call("bank") { _ in Issue.record("the order was charged") })
            let task = Task {
                try await SagaCoordinator(log, redlock: locks.makeClient(), definitions: [checkout]).run()
            }
            defer { task.cancel() }
            let order = [StockLine(sku, 1)]

            let id = try await log.start(checkout, key: "order-42", order)
            let result = try await log.result(of: id, timeout: .seconds(5))
            switch result {
            case .completed: print("ordered")
            case .compensated: print(result?.abort?.reason ?? "cancelled")  // "sold out"
            default: print("we will email you")  // It is stuck, or still running.
            }

            let abort = try await log.result(of: id).abort
            #expect(abort?.cause == cause && abort?.step == "sell" && abort?.reason?.contains(reason) == true)
            #expect(try await log.timeline(of: id).count { $0.event.operation == .action } == 1)
        }
    }

#endif
