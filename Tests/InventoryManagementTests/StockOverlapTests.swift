// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import TestSupport
    import Testing

    @testable import InventoryManagement

    /// What comes late, twice, or at the same moment as something else.
    @Suite(.timeLimit(.minutes(3)))
    struct StockOverlapTests {
        /// A hold whose units were freed, as it has expired.
        private static func expiredHold(in stock: Inventory) async throws -> Hold {
            let hold = try await stock.hold(1, of: "mug", for: .milliseconds(20))
            try await Task.sleep(for: .milliseconds(50))
            try await stock.add(1, of: "pen")
            #expect(try await stock.hold(hold.key).state == .expired)
            return hold
        }

        @Test("An order that was cancelled is not sold by a late payment, also if it had expired before")
        func cancelledOrder() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                try await stocks[0].add(1, of: "mug")
                let hold = try await Self.expiredHold(in: stocks[0])
                #expect(try await stocks[0].release(hold.key).state == .released)
                let error = await #expect(throws: StockError.self) { try await stocks[0].commit(hold.key) }
                #expect(error?.code == .holdEnded)
                #expect(try await stocks[0].level(of: "mug")?.onHand == 1)
            }
        }

        @Test(
            "A payment that found no units has its money back, and a second click does not sell those that came since"
        )
        func refundedOrder() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                try await stocks[0].add(1, of: "mug")
                let late = try await Self.expiredHold(in: stocks[0])
                let other = try await stocks[0].hold(1, of: "mug")
                let first = await #expect(throws: StockError.self) { try await stocks[0].commit(late.key) }
                #expect(first?.code == .insufficient)
                try await stocks[0].release(other.key)
                let second = await #expect(throws: StockError.self) { try await stocks[0].commit(late.key) }
                #expect(second?.code == .holdEnded)
                #expect(try await stocks[0].level(of: "mug")?.available == 1)
            }
        }

        @Test("A changed order takes the place of the former one in the same step, also if that had found too little")
        func changedOrder() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                try await stocks[0].add(3, of: "mug")
                let keys = (0..<3).map { _ in IdempotencyKey.new("order") }
                func reserve(_ quantity: Int, _ place: Int) async throws -> Hold {
                    try await stocks[0].reserve(
                        [StockLine("mug", quantity)],
                        for: .seconds(60),
                        key: keys[place],
                        replacing: place > 0 ? keys[place - 1].name : nil
                    )
                }
                await #expect(throws: StockError.self) { try await reserve(4, 0) }
                #expect(try await reserve(2, 1).state == .active)
                // Of three, two are held by the order that it replaces.
                #expect(try await reserve(3, 2).state == .active)
                #expect(try await stocks[0].hold(keys[1].name).state == .released)
            }
        }

        @Test("A hold that is asked for again and again ends all the same")
        func longestHold() async throws {
            var configuration = Inventory.Configuration()
            configuration.longestHold = .milliseconds(300)
            let stock = try await Inventory(try await SQLiteDatabase.inMemory(), configuration: configuration)
            try await stock.add(1, of: "mug")
            let key = IdempotencyKey.new()
            var created: Set<Date> = []
            for _ in 0..<10 {
                let hold = try await stock.reserve([StockLine("mug", 1)], for: .milliseconds(40), key: key)
                #expect(hold.expiry.timeIntervalSince(hold.created) < 0.301)
                created.insert(hold.created)
                try await Task.sleep(for: .milliseconds(60))
            }
            #expect(created.count > 1)
        }

        @Test("Names that look alike, and have other bytes, are two articles", arguments: DatabaseKind.allCases)
        func namesThatLookAlike(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let (composed, decomposed) = ("M\u{FC}sli", "Mu\u{308}sli")
                for sku in [composed, decomposed] { try await stocks[0].add(1, of: sku) }
                let hold = try await stocks[0].hold(1, of: composed)
                _ = try await stocks[0].hold(1, of: decomposed, for: .milliseconds(20))
                try await Task.sleep(for: .milliseconds(50))
                let error = await #expect(throws: StockError.self) { _ = try await stocks[1].hold(1, of: composed) }
                #expect(error?.code == .insufficient)
                try await stocks[1].commit(hold.key)
                #expect(try await stocks[1].audit().differences.isEmpty)
            }
        }

        @Test("A late buyer gets units from a location that looks like the first one")
        func lateBuyerAndLocationsThatLookAlike() async throws {
            try await DatabaseKind.sqlite.withShop { stocks, _ in
                let (composed, decomposed) = ("m\u{FC}nchen", "mu\u{308}nchen")
                try await stocks[0].add(1, of: "mug", at: composed)
                let late = try await stocks[0].hold(1, of: "mug", for: .milliseconds(20))
                try await Task.sleep(for: .milliseconds(50))
                _ = try await stocks[0].hold(1, of: "mug")
                try await stocks[0].add(1, of: "mug", at: decomposed)
                #expect(try await stocks[0].commit(late.key).state == .committed)
            }
        }

        @Test(
            "A name that a database cannot keep is refused, and holds up no other buyer",
            arguments: ["a\0b", "", "a\n"]
        )
        func names(_ name: String) async throws {
            try await DatabaseKind.postgreSQL.withShop { stocks, _ in
                try await stocks[0].add(1, of: "mug")
                let requests: [@Sendable () async throws -> Void] = [
                    { _ = try await stocks[0].hold(1, of: name) }, { try await stocks[0].commit(name) },
                    { try await stocks[0].add(1, of: "mug", at: name) }, { try await stocks[0].release(name) },
                ]
                for request in requests {
                    let error = await #expect(throws: StockError.self) { try await request() }
                    #expect(error?.code == .invalidArgument)
                }
            }
        }

        /// Another program has an article locked.
        @Test("Buyers of other articles do not wait for a row that another program keeps locked")
        func lockedRow() async throws {
            try await DatabaseKind.postgreSQL.withShop { stocks, database in
                for sku in ["mug", "pen"] { try await stocks[0].add(5, of: sku) }
                let (isLocked, mayEnd) = (Shared(false), DispatchSemaphore(value: 0))
                async let till: Void = database.write { transaction in
                    try transaction.run("UPDATE stock_levels SET on_hand = on_hand - 1 WHERE sku = 'mug'")
                    isLocked.change { $0 = true }
                    mayEnd.wait()
                }
                try await eventually("the till has the article") { isLocked.value }
                let soldMug = Shared(false)
                async let mug: Void = {
                    _ = try await stocks[0].hold(1, of: "mug")
                    soldMug.change { $0 = true }
                }()
                try await Task.sleep(for: .milliseconds(50))
                for _ in 0..<3 { _ = try await stocks[0].hold(1, of: "pen") }
                #expect(!soldMug.value)
                mayEnd.signal()
                _ = try await (till, mug)
            }
        }

        @Test("A delivery gets through while buyers reserve units that have still to come, without a pause")
        func deliveryInARush() async throws {
            try await DatabaseKind.postgreSQL.withShop { stocks, database in
                try await stocks[0].define("mug", at: "berlin", backorderLimit: 1_000_000)
                let other = try await Inventory(database)
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for stock in stocks {
                        for _ in 0..<4 {
                            group.addTask {
                                while !Task.isCancelled {
                                    _ = try await stock.hold(1, of: "mug", whenShort: .backorder)
                                }
                            }
                        }
                    }
                    for _ in 0..<20 { try await other.add(1, of: "mug") }
                    group.cancelAll()
                    while let result = await group.nextResult() {
                        if case .failure(let error) = result, !(error is CancellationError) { throw error }
                    }
                }
                #expect(try await other.level(of: "mug")?.onHand == 20)
                #expect(try await other.audit().differences.isEmpty)
            }
        }
    }

#endif
