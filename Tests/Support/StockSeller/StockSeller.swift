// SPDX-License-Identifier: Apache-2.0

import Foundation

#if PostgreSQL

    import FencedStorage
    import InventoryManagement
    import Redlock
    import RedlockTesting

    /// One of the processes of a shop, for trials, which kill and stop it.
    ///
    ///     StockSeller PLAN-FILE NUMBER
    ///
    /// It serves every buyer whose number is its own, or so many times the number of processes higher. A process that takes the place
    /// of a killed one serves all of them again, with the same keys.
    ///
    /// Lines on standard output: `sold BUYER ARTICLE QUANTITY` when that is sure, `refused BUYER REASON`, and `served` when all have
    /// come to an end.
    @main
    struct StockSeller {
        let plan: SellerPlan
        let redlock: RedlockClient
        let database: PostgreSQLDatabase
        let stock: Inventory

        static func main() async throws {
            let arguments = CommandLine.arguments
            guard arguments.count == 3, let number = Int(arguments[2]) else { exit(64) }
            // A trial that crashes takes its processes with it.
            FileHandle.standardInput.readabilityHandler = { if $0.availableData.isEmpty { exit(1) } }
            let plan = try JSONDecoder().decode(SellerPlan.self, from: Data(contentsOf: URL(filePath: arguments[1])))
            let seller = try await StockSeller(plan)
            async let upkeep: Void = seller.stock.run()
            async let counts: Void = seller.countAgainAndAgain()
            try await seller.serveBuyers(of: number)
            _ = try await (upkeep, counts)
        }

        private init(_ plan: SellerPlan) async throws {
            self.plan = plan
            var locks = RedlockConfiguration()
            locks.maximumTTL = plan.lockTTL
            let redlock = try RedlockClient(nodes: plan.nodes, configuration: locks)
            self.redlock = redlock
            var times = Inventory.Configuration()
            times.lockTTL = plan.lockTTL
            (database, stock) = try await Self.patiently { [times] in
                let database = try await PostgreSQLDatabase(plan.database)
                return (database, try await Inventory(database, redlock: redlock, configuration: times))
            }
        }

        // MARK: Buyers

        private func serveBuyers(of number: Int) async throws {
            try await withThrowingTaskGroup(of: Void.self) { group in
                for buyer in stride(from: number, to: plan.buyers, by: plan.processes) {
                    group.addTask { try await serve(buyer) }
                }
                try await group.waitForAll()
            }
            Self.tell("served")
        }

        private func serve(_ buyer: Int) async throws {
            var random = plan.chance(of: buyer)
            let arrival = plan.start + Double(buyer) / Double(plan.buyers) * (plan.duration / .seconds(1))
            try await Task.sleep(for: .seconds(max(0, arrival - Date.now.timeIntervalSince1970)))
            var cart = plan.cart(&random)
            if let mistake = plan.mistake { cart = mistake.order(from: cart) }
            do {
                if let mistake = plan.mistake {
                    try await sell(cart, with: mistake)
                } else if buyer % 10 == 0 {
                    try await sellByStatements(cart[0], to: buyer)
                    return Self.tell("sold \(buyer) \(cart[0].sku) \(cart[0].quantity)")
                } else {
                    try await sell(cart, to: buyer, &random)
                }
                for line in cart { Self.tell("sold \(buyer) \(line.sku) \(line.quantity)") }
            } catch let error as StockError {
                Self.tell("refused \(buyer) \(error.code)")
            } catch let refusal as Refusal {
                Self.tell("refused \(buyer) \(refusal)")
            }
        }

        /// Why a buyer has nothing.
        private enum Refusal: Error {
            case soldOut, notPaid
        }

        private func sell(_ cart: [StockLine], to buyer: Int, _ random: inout SeededRandom) async throws {
            let key = IdempotencyKey("order-\(buyer)", created: Date(timeIntervalSince1970: plan.start))
            let hold = try await Self.patiently { [plan, stock] in
                try await stock.reserve(cart, for: plan.holdTime, key: key)
            }
            // Some take too long.
            let time = plan.holdTime * Double.random(in: 0...1.05, using: &random)
            let payment = plan.payment(&random)
            if hold.state == .active { try await Task.sleep(for: time) }
            switch payment {
            case .made: try await Self.patiently { [stock] in _ = try await stock.commit(key.name) }
            case .failed:
                try await Self.patiently { [stock] in _ = try await stock.release(key.name) }
                throw Refusal.notPaid
            case .forgotten: throw Refusal.notPaid
            }
        }

        /// Sells as a program would that knows the tables, and nothing of this package.
        private func sellByStatements(_ line: StockLine, to buyer: Int) async throws {
            let order = "statement-\(buyer)"
            try await Self.patiently { [database] in
                try await database.write { transaction in
                    let isKnown = try transaction.row("SELECT 1 AS found FROM stock_movements WHERE cause = \(order)")
                    guard isKnown == nil else { return }
                    let level = try transaction.row(
                        """
                        UPDATE stock_levels SET on_hand = on_hand - \(line.quantity), version = version + 1
                        WHERE sku = \(line.sku) AND on_hand - held - backordered >= \(line.quantity) RETURNING location, version
                        """
                    )
                    guard let level else { throw Refusal.soldOut }
                    try transaction.run(
                        """
                        INSERT INTO stock_movements (sku, location, version, kind, quantity, cause, moved_ms)
                        VALUES (\(line.sku), \(try level.get("location", as: String.self)),
                            \(try level.get("version", as: Int64.self)), 'sold', \(-line.quantity), \(order),
                            \(sql: transaction.dialect.clock))
                        """
                    )
                }
            }
        }

        /// Sells as many shops do, from a table of its own.
        private func sell(_ cart: [StockLine], with mistake: SellerPlan.Mistake) async throws {
            switch mistake {
            case .checkedFirst:
                for line in cart {
                    _ = try await unitsBeforePayment(of: line)
                    try await set("units - \(line.quantity)", of: line)
                }
            case .lockAlone: for line in cart { try await sellUnderLock(line) }
            case .linesCheckedAlone: try await sellLinesCheckedAlone(cart)
            case .rowsNotAdded: for line in cart { try await sellFromOneRow(line) }
            }
        }

        private func sellUnderLock(_ line: StockLine) async throws {
            var isSold = false
            do {
                let options = LockOptions(ttl: plan.lockTTL, wait: .atMost(plan.duration))
                try await redlock.withLock(line.sku, options: options) { _ in
                    let units = try await unitsBeforePayment(of: line)
                    if line.sku == SellerPlan.article(0) { try await standStillOnce() }
                    try await set("\(units - line.quantity)", of: line)
                    isSold = true
                }
            } catch is RedlockError {
                // It was lost, and the work did not notice.
                guard isSold else { throw Refusal.soldOut }
            }
        }

        /// Stops the first process of the shop that comes here, until the trial lets it go on.
        ///
        /// A stop at a random moment may miss every holder until the stock is sold out.
        private func standStillOnce() async throws {
            let count = try await database.write {
                try $0.run("INSERT INTO makeshift_stock VALUES ('stood still', 0, 0) ON CONFLICT DO NOTHING")
            }
            guard count == 1 else { return }
            Self.tell("standing still")
            raise(SIGSTOP)
        }

        private func sellLinesCheckedAlone(_ cart: [StockLine]) async throws {
            try await database.write { transaction in
                for line in cart {
                    let row = try transaction.row(
                        "SELECT units FROM makeshift_stock WHERE sku = \(line.sku) FOR UPDATE"
                    )
                    guard let units: Int = try row?.get("units"), units >= line.quantity else { throw Refusal.soldOut }
                }
                for line in cart {
                    try transaction.run(
                        "UPDATE makeshift_stock SET units = units - \(line.quantity) WHERE sku = \(line.sku)"
                    )
                }
            }
        }

        private func sellFromOneRow(_ line: StockLine) async throws {
            let count = try await database.write { transaction in
                try transaction.run(
                    """
                    UPDATE makeshift_stock SET units = units - \(line.quantity) WHERE sku = \(line.sku) AND number = (
                        SELECT number FROM makeshift_stock WHERE sku = \(line.sku) AND units >= \(line.quantity)
                        LIMIT 1 FOR UPDATE SKIP LOCKED
                    )
                    """
                )
            }
            guard count > 0 else { throw Refusal.soldOut }
        }

        private func unitsBeforePayment(of line: StockLine) async throws -> Int {
            let level = try await database.read {
                try $0.row("SELECT units FROM makeshift_stock WHERE sku = \(line.sku)")
            }
            guard let units: Int = try level?.get("units"), units >= line.quantity else { throw Refusal.soldOut }
            await Task { [plan] in try? await Task.sleep(for: plan.lockTTL / 20) }.value
            return units
        }

        private func set(_ units: SQL, of line: StockLine) async throws {
            // Not cancelled with the lock.
            _ = try await Task { [database] in
                try await database.write {
                    try $0.run("UPDATE makeshift_stock SET units = \(sql: units) WHERE sku = \(line.sku)")
                }
            }.value
        }

        // MARK: Counts

        /// Counts one article after the other, while all are sold.
        private func countAgainAndAgain() async throws {
            while plan.mistake == nil {
                try await Task.sleep(for: .milliseconds(.random(in: 500...2_000)))
                let article = SellerPlan.article(.random(in: 0..<plan.articles))
                // Whatever it fails with, the next one may succeed; a count that is wrong shows in the history.
                try? await stock.withCount(of: article, at: "here") { count in
                    try await Task.sleep(for: .milliseconds(20))
                    try await count.set(onHand: count.level.onHand)
                }
            }
            try await Task.sleep(for: .seconds(86_400))
        }

        // MARK: Outages

        /// Asks again until there is an answer: with the same key, that does no harm.
        private static func patiently<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws -> Value
        {
            while true {
                do {
                    return try await body()
                } catch let error as StockError where [.storeUnavailable, .outcomeUnknown].contains(error.code) {
                } catch let error as StorageError where error.code != .refused {}
                try await Task.sleep(for: .milliseconds(.random(in: 50...200)))
            }
        }

        private static func tell(_ line: String) {
            try? FileHandle.standardOutput.write(contentsOf: Data("\(line)\n".utf8))
        }
    }

#else

    /// There is no shop without a database that processes share.
    @main
    struct StockSeller {
        static func main() { exit(64) }
    }

#endif
