// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL && Hummingbird && AsyncHTTPClient

    import FencedStorage
    import Hummingbird
    import InventoryManagement
    import MicroservicesCoordination
    import SagaHTTP

    /// The services of the article *An order over four services*.
    enum OrderSagaExample {
        struct Order: Codable, Equatable {
            let buyer: String
            let lines: [StockLine]
            let cents: Int
        }

        static func placeOrder(
            orders: SagaBarrier,
            stock: HTTPParticipant,
            payments: HTTPParticipant,
            shipping: HTTPParticipant
        ) throws -> SagaDefinition<Order> {
            func setState(_ state: String) -> SagaAction<Order> {
                .transaction(in: orders) { saga, transaction in
                    _ = try transaction.run("UPDATE orders SET state = \(state) WHERE id = \(saga.id)")
                }
            }
            return try SagaDefinition(
                "place-order",
                version: 1,
                stages: [
                    .step("accept", setState("accepted"), compensation: setState("cancelled")),
                    .step("hold", .post("hold", to: stock), compensation: .post("hold", to: stock)),
                    .pivot("charge", .post("charge", to: payments)),
                    .retriable("sell", .post("sell", to: stock)),
                    .parallel([
                        .retriable("ship", .post("ship", to: shipping)),
                        .retriable("confirm", setState("paid")),
                    ]),
                ]
            )
        }

        static func paymentRoutes(_ barrier: SagaBarrier) -> Router<BasicRequestContext> {
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("charge") { request, context in
                let order = try await request.decode(as: Order.self, context: context)
                return try await barrier.run(request.sagaCall) { transaction in
                    let (buyer, price) = (order.buyer, order.cents)
                    let count = try transaction.run(
                        "UPDATE accounts SET cents = cents - \(price) WHERE name = \(buyer) AND cents >= \(price)"
                    )
                    if count == 0 { throw SagaFailure.abort(reason: "too little money") }
                    try transaction.run("UPDATE accounts SET cents = cents + \(price) WHERE name = 'shop'")
                }
            }
            return router
        }

        static func stockRoutes(_ barrier: SagaBarrier, _ stock: Inventory) -> Router<BasicRequestContext> {
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("hold") { request, context in
                let order = try await request.decode(as: Order.self, context: context)
                let call = try request.sagaCall
                let key = IdempotencyKey("\(call.saga)", created: call.saga.created)
                return try await barrier.runExternal(call) {
                    do {
                        _ = try await stock.reserve(order.lines, for: .seconds(86_400), key: key)
                    } catch let error as StockError where [.insufficient, .unknownArticle].contains(error.code) {
                        throw SagaFailure.abort(reason: error.message)
                    }
                } compensation: {
                    try await stock.release(key)
                }
            }
            router.post("sell") { request, _ in
                let call = try request.sagaCall
                return try await barrier.runExternal(call) {
                    _ = try await stock.commit("\(call.saga)")
                } compensation: {
                    // A retriable step is never undone.
                }
            }
            return router
        }

        static func shippingRoutes(_ barrier: SagaBarrier) -> Router<BasicRequestContext> {
            let router = Router()
            router.add(middleware: SagaMiddleware())
            router.post("ship") { request, _ in
                let call = try request.sagaCall
                return try await barrier.run(call) { transaction -> Int in
                    try transaction.rows("INSERT INTO parcels (saga) VALUES (\(call.saga)) RETURNING number")[0].get(
                        "number"
                    )
                }
            }
            return router
        }

        static func submit(
            _ order: Order,
            as id: SagaID,
            _ placeOrder: SagaDefinition<Order>,
            _ log: SagaLog,
            _ database: any SQLDatabase
        ) async throws -> String {
            try await database.write { transaction in
                try transaction.run("INSERT INTO orders VALUES (\(id), 'new') ON CONFLICT DO NOTHING")
                try log.enqueue(placeOrder, id: id, order, deadline: .seconds(600), in: transaction)
            }
            switch try await log.result(of: id) {
            case .completed(let answers): return "parcel \(try answers.value(of: "ship", as: Int.self)) is on its way"
            case .compensated(let reason): return reason
            default: return "we are looking after your order"
            }
        }
    }

#endif
