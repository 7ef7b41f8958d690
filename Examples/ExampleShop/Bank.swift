// SPDX-License-Identifier: Apache-2.0

#if Hummingbird && SQLite && PostgreSQL

    import FencedStorage
    import MicroservicesCoordination

    /// The accounts of buyers and of the shop, in a database of their own: no transaction covers money and stock together.
    struct Bank {
        /// What a new buyer has.
        static let openingCents = 10_000

        private let barrier: SagaBarrier

        init(_ database: any SQLDatabase) async throws {
            barrier = try await SagaBarrier(database, name: "bank")
            let accounts = Migration { transaction in
                try transaction.run(
                    "CREATE TABLE accounts (name text PRIMARY KEY, cents bigint NOT NULL CHECK (cents >= 0))"
                )
                try transaction.run("INSERT INTO accounts VALUES ('the shop', 0)")
            }
            try await database.migrate("bank", [accounts])
        }

        func openAccount(of buyer: String) async throws {
            try await barrier.database.run(
                "INSERT INTO accounts VALUES (\(buyer), \(Self.openingCents)) ON CONFLICT DO NOTHING"
            )
        }

        func hasAccount(of buyer: String) async throws -> Bool {
            try await barrier.database.read { try $0.row("SELECT name FROM accounts WHERE name = \(buyer)") != nil }
        }

        func cents(of buyer: String) async throws -> Int {
            try await barrier.database.read {
                try $0.row("SELECT cents FROM accounts WHERE name = \(buyer)")?.get("cents") ?? 0
            }
        }

        /// The barrier has it happen once, however often a coordinator asks.
        var charge: SagaAction<Order> {
            .transaction(in: barrier) { saga, transaction in
                let (buyer, price) = (saga.input.buyer, saga.input.cents)
                let count = try transaction.run(
                    "UPDATE accounts SET cents = cents - \(price) WHERE name = \(buyer) AND cents >= \(price)"
                )
                if count == 0 { throw SagaFailure.abort(reason: "too little money") }
                try transaction.run("UPDATE accounts SET cents = cents + \(price) WHERE name = 'the shop'")
            }
        }
    }

#endif
