// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import InventoryManagement
    import MicroservicesCoordination

    /// What a buyer has ordered.
    struct Order: Codable, Equatable {
        let buyer: String
        let lines: [StockLine]
        let cents: Int

        var items: String { lines.map { "\($0.quantity) × \($0.sku)" }.joined(separator: ", ") }
    }

    /// Orders, each a saga: it ends with goods and money exchanged, or with both where they were.
    struct Orders {
        let log: SagaLog
        let placeOrder: SagaDefinition<Order>
        private let database: any SQLDatabase

        init(in database: any SQLDatabase, stock: Inventory, bank: Bank, printers: LabelPrinters) async throws {
            self.database = database
            log = try await SagaLog(database)
            let table = Migration {
                try $0.run(
                    """
                    CREATE TABLE orders
                        (id text PRIMARY KEY, buyer text NOT NULL, items text NOT NULL, cents bigint NOT NULL, state text NOT NULL)
                    """
                )
            }
            try await database.migrate("orders", [table])
            let barrier = try await SagaBarrier(database, name: "orders")
            let warehouse = Warehouse(stock: stock)
            func setState(_ state: String) -> SagaAction<Order> {
                .transaction(in: barrier) { saga, transaction in
                    _ = try transaction.run("UPDATE orders SET state = \(state) WHERE id = \(saga.id)")
                }
            }
            let printLabel = SagaAction<Order>.call("printers") { saga in
                try await printers.print(["order \(saga.id)", "for \(saga.input.buyer)", saga.input.items])
            }
            // Up to the payment, all can be undone; after it, all is tried until it is done.
            placeOrder = try SagaDefinition(
                "place-order",
                version: 1,
                shards: 4,
                // Few attempts, so that you can see a saga get stuck.
                retryPolicy: SagaRetryPolicy(longestPause: .seconds(2), attempts: 6),
                stages: [
                    .step("accept", setState("accepted"), compensation: setState("cancelled")),
                    .step("hold", warehouse.hold, compensation: warehouse.release),
                    .pivot("charge", bank.charge),
                    .retriable("sell", warehouse.sell),
                    .retriable("label", printLabel),
                    .retriable("confirm", setState("shipped")),
                ]
            )
        }

        /// Takes an order, once for each ID: its row and its saga are one transaction.
        func place(_ order: Order, as id: SagaID) async throws {
            try await database.write { transaction in
                let count = try transaction.run(
                    "INSERT INTO orders VALUES (\(id), \(order.buyer), \(order.items), \(order.cents), 'new') ON CONFLICT DO NOTHING"
                )
                if count == 1 { try log.enqueue(placeOrder, id: id, order, in: transaction) }
            }
        }

        /// The last orders of a buyer, the newest first.
        func latest(of buyer: String) async throws -> [(items: String, state: String)] {
            try await database.read { transaction in
                try transaction.rows("SELECT items, state FROM orders WHERE buyer = \(buyer) ORDER BY id DESC LIMIT 10")
                    .map { (try $0.get("items"), try $0.get("state")) }
            }
        }
    }

    /// The steps of an order that change the stock; the key makes each idempotent, so they need no barrier.
    private struct Warehouse {
        let stock: Inventory

        /// A refusal cancels the order; after any other error, such as a database outage, the coordinator calls again.
        var hold: SagaAction<Order> {
            .call("warehouse") { saga in
                do {
                    _ = try await stock.reserve(saga.input.lines, for: .seconds(86_400), key: key(of: saga.id))
                } catch StockError.insufficient {
                    throw SagaFailure.abort(reason: "sold out")
                }
            }
        }

        /// It also blocks a reservation that is still in flight.
        var release: SagaAction<Order> {
            .call("warehouse") { saga in _ = try await stock.release(key(of: saga.id)) }
        }

        var sell: SagaAction<Order> {
            .call("warehouse") { saga in _ = try await stock.commit(key(of: saga.id)) }
        }

        private func key(of order: SagaID) -> IdempotencyKey { IdempotencyKey("\(order)", created: order.created) }
    }

#endif
