// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import InventoryManagement
    import TestSupport
    import Testing

    /// What buyers do at the same moment, in all databases.
    @Suite(.timeLimit(.minutes(3)))
    struct BuyingTests {
        @Test(
            "Many buyers of the same articles, in two processes, get as many units as there are",
            arguments: DatabaseKind.allCases
        )
        func nothingIsSoldTwice(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                for sku in ["mug", "shirt"] { try await stocks[0].add(50, of: sku) }
                let sold = try await withThrowingTaskGroup(of: Int.self) { group in
                    for buyer in 0..<120 {
                        group.addTask {
                            let stock = stocks[buyer % 2]
                            // Both orders of the lines: no two transactions wait for each other.
                            let lines = [StockLine("mug", 1), StockLine("shirt", 1)]
                            do throws(any Error) {
                                let cart = buyer % 3 == 0 ? lines.reversed() : lines
                                let hold = try await stock.reserve(cart, for: .seconds(60), key: .new())
                                if buyer % 5 == 0 {
                                    try await stock.release(hold.key)
                                    return 0
                                }
                                try await stock.commit(hold.key)
                                return 1
                            } catch let error as StockError where error.code == .insufficient {
                                return 0
                            }
                        }
                    }
                    return try await group.reduce(0, +)
                }
                for sku in ["mug", "shirt"] {
                    let level = try #require(try await stocks[1].level(of: sku))
                    #expect(level.onHand == 50 - sold)
                    #expect(level.held == 0)
                }
                #expect((1...50).contains(sold))
                #expect(try await stocks[0].audit().differences.isEmpty)
            }
        }

        /// The control: a shop that looks first, and takes in another transaction, as many do.
        @Test("A check and a change in two transactions sell the same units twice")
        func lookingFirstSellsTwice() async throws {
            try await DatabaseKind.postgreSQL.withShop { _, database in
                try await database.write { try $0.run("CREATE TABLE shelf (units bigint)") }
                try await database.write { try $0.run("INSERT INTO shelf VALUES (10)") }
                let lookCount = Shared(0)
                let sold = try await withThrowingTaskGroup(of: Int.self) { group in
                    for _ in 0..<60 {
                        group.addTask {
                            let units = try await database.read {
                                try $0.row("SELECT units FROM shelf")?.get("units") ?? 0
                            }
                            // On a busy machine, buyers may come one after the other by themselves.
                            lookCount.change { $0 += 1 }
                            try await eventually("two buyers have looked") { lookCount.value >= 2 }
                            guard units > 0 else { return 0 }
                            try await database.write { try $0.run("UPDATE shelf SET units = \(units - 1)") }
                            return 1
                        }
                    }
                    return try await group.reduce(0, +)
                }
                #expect(sold > 10)
            }
        }

        @Test(
            "A cart is held whole or not at all, and the error tells all that is missing",
            arguments: DatabaseKind.allCases
        )
        func aCartIsHeldWhole(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                try await stocks[0].add(3, of: "mug")
                try await stocks[0].add(1, of: "shirt")
                try await stocks[0].add(9, of: "pen")
                // Each line of mugs alone would be there.
                let cart = [StockLine("mug", 2), StockLine("pen", 1), StockLine("mug", 2), StockLine("shirt", 2)]
                let error = await #expect(throws: StockError.self) {
                    _ = try await stocks[0].reserve(cart, for: .seconds(60), key: .new())
                }
                #expect(error?.code == .insufficient)
                #expect(error?.shortfalls.map(\.sku) == ["mug", "shirt"])
                #expect(error?.shortfalls.map(\.requested) == [4, 2])
                #expect(error?.shortfalls.map(\.available) == [3, 1])
                #expect(try await stocks[0].levels().allSatisfy { $0.held == 0 })

                let offer = try await stocks[0].reserve(
                    cart,
                    for: .seconds(60),
                    key: .new(),
                    whenShort: .takeWhatThereIs
                )
                #expect(offer.lines.map(\.quantity) == [3, 1, 1])
                #expect(offer.shortfalls.map(\.sku) == ["mug", "shirt"])
            }
        }

        @Test("An order that took what there was, and has expired, wants all its units when it is made again")
        func expiredOffer() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                try await stocks[0].add(2, of: "mug")
                let key = IdempotencyKey.new()
                func reserve() async throws -> Hold {
                    try await stocks[0].reserve(
                        [StockLine("mug", 5)],
                        for: .milliseconds(20),
                        key: key,
                        whenShort: .takeWhatThereIs
                    )
                }
                #expect(try await reserve().lines.map(\.quantity) == [2])
                try await Task.sleep(for: .milliseconds(50))
                // Frees what has expired.
                try await stocks[0].add(2, of: "mug")
                let hold = try await reserve()
                #expect(hold.lines.map(\.quantity) == [4] && hold.shortfalls.map(\.requested) == [5])
            }
        }

        @Test(
            "The same request has one effect and one answer; another one with its key is refused",
            arguments: DatabaseKind.allCases
        )
        func aRequestCountsOnce(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                try await stocks[0].add(10, of: "mug")
                let key = IdempotencyKey.new("cart")
                let holds = try await withThrowingTaskGroup(of: Hold.self) { group in
                    for number in 0..<8 {
                        group.addTask {
                            try await stocks[number % 2].reserve([StockLine("mug", 2)], for: .seconds(60), key: key)
                        }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
                #expect(Set(holds).count == 1)
                #expect(try await stocks[0].level(of: "mug")?.held == 2)
                let error = await #expect(throws: StockError.self) {
                    _ = try await stocks[1].reserve([StockLine("mug", 3)], for: .seconds(60), key: key)
                }
                #expect(error?.code == .keyReused)
                for _ in 0..<2 { #expect(try await stocks[1].commit(key.name).state == .committed) }
                #expect(try await stocks[0].level(of: "mug")?.onHand == 8)
                let late = await #expect(throws: StockError.self) { try await stocks[0].release(key.name) }
                #expect(late?.code == .holdEnded)
            }
        }

        @Test(
            "Late payments take what others left, each unit once, however many come together",
            arguments: DatabaseKind.allCases
        )
        func latePayments(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                for sku in ["mug", "pen"] { try await stocks[0].add(2, of: sku) }
                let cart = [StockLine("mug", 2), StockLine("pen", 1)]
                let late = try await stocks[0].reserve(cart, for: .milliseconds(20), key: .new("late"))
                try await Task.sleep(for: .milliseconds(50))
                let next = try await stocks[1].hold(1, of: "mug")
                // Both of its articles were in one location, which has one mug less now.
                let error = await #expect(throws: StockError.self) { try await stocks[0].commit(late.key) }
                #expect(error?.shortfalls.map(\.available) == [1])
                try await stocks[1].commit(next.key)

                try await stocks[0].add(300, of: "ink")
                let holds = try await withThrowingTaskGroup(of: Hold.self) { group in
                    for _ in 0..<300 {
                        group.addTask { try await stocks[0].hold(1, of: "ink", for: .milliseconds(20)) }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
                try await Task.sleep(for: .milliseconds(50))
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for hold in holds { group.addTask { try await stocks[0].commit(hold.key) } }
                    try await group.waitForAll()
                }
                #expect(try await stocks[0].level(of: "ink")?.onHand == 0)
            }
        }

        @Test("What was split off a hold is not held again with it", arguments: DatabaseKind.allCases)
        func aRepeatedReservationKnowsItsParts(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                try await stocks[0].add(5, of: "mug")
                let key = IdempotencyKey.new("cart")
                let cart = [StockLine("mug", 2)]
                _ = try await stocks[0].reserve(cart, for: .milliseconds(50), key: key)
                let part = try await stocks[0].split([StockLine("mug", 1)], of: key.name, as: .new("part"))
                try await stocks[0].commit(part.key)
                try await Task.sleep(for: .milliseconds(80))
                _ = try await stocks[0].hold(1, of: "mug")
                #expect(try await stocks[0].reserve(cart, for: .seconds(60), key: key).lines.map(\.quantity) == [1])
            }
        }

        @Test(
            "Units of a hold that has expired go to the next buyer, and a late payment takes others",
            arguments: DatabaseKind.allCases
        )
        func expiredHoldsComeBack(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                try await stocks[0].add(1, of: "mug")
                let first = try await stocks[0].hold(1, of: "mug", for: .milliseconds(50))
                try await Task.sleep(for: .milliseconds(100))
                // Nothing has needed the unit yet.
                #expect(try await stocks[0].commit(first.key).state == .committed)

                try await stocks[0].add(1, of: "mug")
                let slow = try await stocks[0].hold(1, of: "mug", for: .milliseconds(50))
                try await Task.sleep(for: .milliseconds(100))
                let next = try await stocks[1].hold(1, of: "mug")
                try await stocks[0].add(1, of: "mug", at: "paris")
                #expect(try await stocks[0].commit(slow.key).lines.map(\.location) == ["paris"])
                #expect(try await stocks[1].commit(next.key).lines.map(\.location) == ["berlin"])
                #expect(try await stocks[0].levels(of: "mug").allSatisfy { $0.onHand == 0 && $0.held == 0 })
            }
        }
    }

#endif
