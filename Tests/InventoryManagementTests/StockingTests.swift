// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import InventoryManagement
    import LocalRedis
    import Redlock
    import TestSupport
    import Testing

    /// What comes and goes besides sales.
    @Suite(.timeLimit(.minutes(3)))
    struct StockingTests {
        @Test(arguments: DatabaseKind.allCases)
        func theHistoryMergesTheNewestOfEachLocation(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, database in
                for (quantity, location) in zip(1..., ["b", "a", "c", "a", "b", "a"]) {
                    try await stocks[0].add(quantity, of: "mug", at: location)
                }
                try await database.run("UPDATE stock_movements SET moved_ms = quantity")
                #expect(try await stocks[0].history(of: "mug", limit: 4).map(\.quantity) == [6, 5, 4, 3])
            }
        }

        @Test("A delivery of one article gives no units of another to an order that came later")
        func laterOrdersWaitOn() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                let stock = stocks[0]
                for sku in ["mug", "pen"] { try await stock.define(sku, at: "berlin", backorderLimit: 5) }
                try await stock.add(1, of: "pen")
                let undecided = try await stock.hold(1, of: "pen")
                let first = try await stock.hold(1, of: "pen", whenShort: .backorder)
                let lines = [StockLine("mug", 1), StockLine("pen", 1)]
                let second = try await stock.reserve(lines, for: .seconds(60), key: .new(), whenShort: .backorder)
                for hold in [first, second] { try await stock.commit(hold.key) }
                try await stock.release(undecided.key)
                let mugs = try await stock.receive([StockLine("mug", 1)], at: "berlin", key: .new())
                #expect(mugs.isEmpty)
                let pens = try await stock.receive([StockLine("pen", 1)], at: "berlin", key: .new())
                #expect(Set(pens.map(\.key)) == [first.key, second.key])
            }
        }

        @Test("Buyers wait for units that have still to come, and get them in order", arguments: DatabaseKind.allCases)
        func backordersAreFilledInOrder(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let stock = stocks[0]
                try await stock.add(1, of: "mug")
                try await stock.define("mug", at: "berlin", backorderLimit: 4)
                await #expect(throws: StockError.self) { _ = try await stock.hold(2, of: "mug") }
                let first = try await stock.hold(3, of: "mug", whenShort: .backorder)
                #expect(first.backordered == 2)
                try await Task.sleep(for: .milliseconds(5))
                let second = try await stock.hold(2, of: "mug", whenShort: .backorder)
                await #expect(throws: StockError.self) { _ = try await stock.hold(1, of: "mug", whenShort: .backorder) }
                #expect(try await stock.commit(second.key).backordered == 2)
                var level = try #require(try await stock.level(of: "mug"))
                #expect((level.onHand, level.held, level.backordered) == (1, 3, 2))

                let delivery = IdempotencyKey.new("delivery")
                var isFirst = true
                for _ in 0..<2 {
                    let complete = try await stock.receive([StockLine("mug", 3)], at: "berlin", key: delivery)
                    #expect(complete.map(\.key) == (isFirst ? [first.key] : []))
                    isFirst = false
                }
                #expect(try await stock.commit(first.key).backordered == 0)
                #expect(try await stock.hold(second.key).backordered == 1)
                #expect(
                    try await stock.receive([StockLine("mug", 2)], at: "berlin", key: .new()).map(\.key) == [second.key]
                )
                level = try #require(try await stock.level(of: "mug"))
                #expect((level.onHand, level.held, level.backordered, level.available) == (1, 0, 0, 1))
                #expect(try await stock.audit().differences.isEmpty)
            }
        }

        @Test(
            "Part of a hold is sold as an order, units come back, and none comes back twice",
            arguments: DatabaseKind.allCases
        )
        func ordersAndReturns(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let stock = stocks[0]
                try await stock.add(5, of: "mug")
                let hold = try await stock.hold(4, of: "mug")
                let order = IdempotencyKey.new("order")
                for _ in 0..<2 {
                    #expect(
                        try await stock.split([StockLine("mug", 1)], of: hold.key, as: order).lines.map(\.quantity) == [
                            1
                        ]
                    )
                }
                #expect(try await stock.level(of: "mug")?.held == 4)
                try await stock.commit(order.name)
                #expect(try await stock.level(of: "mug")?.held == 3)
                #expect(try await stock.commit(hold.key, lines: [StockLine("mug", 2)]).lines.map(\.quantity) == [2])
                #expect(try await stock.level(of: "mug")?.available == 2)

                let back = IdempotencyKey.new("return")
                for _ in 0..<2 { try await stock.takeBack([StockLine("mug", 2)], of: hold.key, key: back, .sentBack) }
                #expect(try await stock.level(of: "mug")?.available == 4)
                await #expect(throws: StockError.self) {
                    try await stock.takeBack([StockLine("mug", 1)], of: hold.key, key: .new(), .sentBack)
                }
                // A broken one is not sold again.
                try await stock.takeBack([StockLine("mug", 1)], of: order.name, key: .new(), .sentBackDamaged)
                #expect(try await stock.level(of: "mug")?.available == 4)
                #expect(try await stock.audit().differences.isEmpty)
                #expect(try await stock.history(of: "mug").map(\.quantity).reduce(0, +) == 4)
            }
        }

        @Test("Units go to another location, but for those that buyers hold", arguments: DatabaseKind.allCases)
        func transfers(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let stock = stocks[0]
                try await stock.add(5, of: "mug")
                _ = try await stock.hold(2, of: "mug")
                let error = await #expect(throws: StockError.self) {
                    try await stock.transfer([StockLine("mug", 4)], from: "berlin", to: "paris", key: .new())
                }
                #expect(error?.shortfalls.first?.available == 3)
                let key = IdempotencyKey.new("transfer")
                for _ in 0..<2 {
                    try await stock.transfer([StockLine("mug", 3)], from: "berlin", to: "paris", key: key)
                }
                #expect(try await stock.levels(of: "mug").map(\.onHand) == [2, 3])
                #expect(try await stock.audit().differences.isEmpty)
            }
        }

        @Test(
            "Damaged units are refused while they are held, or end the newest holds",
            arguments: DatabaseKind.allCases
        )
        func damagedUnits(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let stock = stocks[0]
                try await stock.add(5, of: "mug")
                let old = try await stock.hold(2, of: "mug")
                try await Task.sleep(for: .milliseconds(5))
                let new = try await stock.hold(2, of: "mug")
                let error = await #expect(throws: StockError.self) {
                    try await stock.adjust("mug", at: "berlin", by: -2, key: .new())
                }
                #expect(error?.shortfalls.first?.available == 1)
                let key = IdempotencyKey.new()
                for _ in 0..<2 {
                    try await stock.adjust(
                        "mug",
                        at: "berlin",
                        by: -2,
                        key: key,
                        note: "broken",
                        whenHeld: .endNewestHolds
                    )
                }
                #expect(try await stock.hold(new.key).state == .broken)
                #expect(try await stock.hold(old.key).state == .active)
                #expect(try await stock.level(of: "mug")?.onHand == 3)
                #expect(try await stock.history(of: "mug").first?.note == "broken")
            }
        }

        @Test
        func countsOfOtherPlacesDoNotExcludeEachOther() async throws {
            try await withLocalRedis(nodes: 1) { nodes in
                try await RedlockClient.enrolNewSet(nodes: nodes.urls)
                let redlock = try RedlockClient(nodes: nodes.urls)
                let stock = try await Inventory(try await SQLiteDatabase.inMemory(), redlock: redlock)
                try await stock.add(1, of: "c", at: "a/b")
                try await stock.add(1, of: "b/c", at: "a")
                try await stock.withCount(of: "c", at: "a/b") { _ in
                    try await stock.withCount(of: "b/c", at: "a") { _ in }
                }
                await redlock.shutdown()
            }
        }

        @Test("Locations that look alike, and have other bytes, are two: for counts, transfers and buyers")
        func locationsThatLookAlike() async throws {
            try await withLocalRedis(nodes: 1) { nodes in
                try await RedlockClient.enrolNewSet(nodes: nodes.urls)
                let redlock = try RedlockClient(nodes: nodes.urls)
                let stock = try await Inventory(try await SQLiteDatabase.inMemory(), redlock: redlock)
                let (composed, decomposed) = ("m\u{FC}nchen", "mu\u{308}nchen")
                for location in [composed, decomposed] { try await stock.add(2, of: "mug", at: location) }
                try await stock.withCount(of: "mug", at: composed) { try await $0.set(onHand: 5) }
                // The decomposed name sorts first.
                #expect(try await stock.levels(of: "mug").map(\.onHand) == [2, 5])
                await #expect(throws: Never.self) {
                    try await stock.transfer([StockLine("mug", 1)], from: composed, to: decomposed, key: .new())
                }
                await #expect(throws: Never.self) { _ = try await stock.hold(7, of: "mug") }
                await redlock.shutdown()
            }
        }

        @Test("A name that no lock can have is a wrong argument, and no outage")
        func namesOfCounts() async throws {
            let database = try await SQLiteDatabase.inMemory()
            let opening = await #expect(throws: StockError.self) { try await Inventory(database, name: "a\nb") }
            #expect(opening?.code == .invalidArgument)
            let redlock = try RedlockClient(nodes: ["redis://127.0.0.1:1"])
            let counting = await #expect(throws: StockError.self) {
                try await Inventory(database, redlock: redlock).withCount(of: "a\nb", at: "berlin") { _ in }
            }
            #expect(counting?.code == .invalidArgument)
            await redlock.shutdown()
        }

        @Test("A count is refused if units came or went since it began, or another one did")
        func countsAreOfOneMoment() async throws {
            try await withLocalRedis(nodes: 1) { nodes in
                try await RedlockClient.enrolNewSet(nodes: nodes.urls)
                let redlock = try RedlockClient(nodes: nodes.urls)
                let stock = try await Inventory(try await SQLiteDatabase.inMemory(), redlock: redlock)
                try await stock.add(5, of: "mug")
                let outdated = Shared<StockError?>(nil)
                do {
                    try await stock.withCount(of: "mug", at: "berlin") { count in
                        // Holds do not matter: their units are on the shelf.
                        let hold = try await stock.hold(1, of: "mug")
                        for _ in 0..<2 { try await count.set(onHand: 6) }
                        let other = await #expect(throws: StockError.self) {
                            try await stock.withCount(of: "mug", at: "berlin") { _ in }
                        }
                        #expect(other?.code == .countUnderWay)
                        try await stock.commit(hold.key)
                        try await count.set(onHand: 7)
                    }
                } catch let error as StockError {
                    outdated.change { $0 = error }
                }
                #expect(outdated.value?.code == .countOutdated)
                #expect(try await stock.level(of: "mug")?.onHand == 5)
                #expect(try await stock.history(of: "mug").map(\.kind) == [.sold, .counted, .received])
                await redlock.shutdown()
            }
        }

        @Test("A limit below 0 and tables of a newer version are errors of the stock", arguments: DatabaseKind.allCases)
        func errorsAreThoseOfTheStock(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, database in
                let history = await #expect(throws: StockError.self) {
                    try await stocks[0].history(of: "mug", limit: -1)
                }
                let holds = await #expect(throws: StockError.self) { try await stocks[0].activeHolds(limit: -1) }
                #expect(history?.code == .invalidArgument && holds?.code == .invalidArgument)
                try await database.run("UPDATE schema_versions SET version = 99")
                let opening = await #expect(throws: StockError.self) { try await Inventory(database) }
                #expect(opening?.code == .newerSchema)
            }
        }

        @Test("What other statements have done is found and put right", arguments: DatabaseKind.allCases)
        func theAuditFindsForeignChanges(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, database in
                let stock = stocks[0]
                try await stock.add(5, of: "mug")
                _ = try await stock.hold(2, of: "mug")
                // The database refuses what would be sold twice, whatever the statement.
                await #expect(throws: StorageError.self) {
                    try await database.write { try $0.run("UPDATE stock_levels SET on_hand = 1") }
                }
                try await database.write { try $0.run("UPDATE stock_levels SET on_hand = 6, held = 0") }
                let audit = try await stock.audit()
                #expect(audit.differences.map(\.heldByBuyers) == [2])
                #expect(audit.differences.map(\.moved) == [5])
                #expect(try await stock.repair(audit) == 1)
                #expect(try await stock.audit().differences.isEmpty)
                let level = try #require(try await stock.level(of: "mug"))
                #expect((level.onHand, level.held) == (6, 2))
                #expect(try await stock.repair(audit) == 0)

                // More is promised than there is: that is shown, and no other article has to wait for it.
                try await database.write { try $0.run("UPDATE stock_levels SET on_hand = 1, held = 0") }
                #expect(try await stock.repair(try await stock.audit()) == 1)
                #expect(try await stock.audit().differences.isEmpty)
                #expect(try await stock.level(of: "mug")?.backorderLimit == 1)
            }
        }

        @Test("A service frees expired holds by itself, and refuses keys that are forgotten")
        func theServiceLooksAfterTheStock() async throws {
            var configuration = Inventory.Configuration()
            (configuration.longestHold, configuration.keyLife) = (.seconds(60), .seconds(3_600))
            let stock = try await Inventory(try await SQLiteDatabase.inMemory(), configuration: configuration)
            let running = Task { try await stock.run() }
            defer { running.cancel() }
            try await stock.add(1, of: "mug")
            let hold = try await stock.hold(1, of: "mug", for: .milliseconds(50))
            try await eventually("it comes back") { try await stock.hold(hold.key).state == .expired }
            try await eventually("old keys are refused") {
                do {
                    let old = IdempotencyKey("delivery-\(UUID())", created: .now - 7_200)
                    try await stock.receive([StockLine("mug", 1)], at: "berlin", key: old)
                } catch let error as StockError where error.code == .keyTooOld {
                    return true
                }
                return false
            }
        }

        @Test("A process that stood still during its upkeep does not let keys in again that another has forgotten")
        func forgottenKeysStayRefused() async throws {
            let database = InterruptedDatabase(base: try await SQLiteDatabase.inMemory())
            let stock = try await Inventory(database)
            try await stock.add(1, of: "mug")
            database.statement.change { $0 = "UPDATE stock_memory SET oldest_key_ms = \(UnixTime(.now - 60))" }
            let running = Task { try await stock.run() }
            defer { running.cancel() }
            try await eventually("the upkeep writes") { database.statement.value == nil }
            let error = await #expect(throws: StockError.self) {
                let forgotten = IdempotencyKey("delivery", created: .now - 3_600)
                try await stock.receive([StockLine("mug", 1)], at: "berlin", key: forgotten)
            }
            #expect(error?.code == .keyTooOld)
        }

        @Test("A note is kept whatever it has in it", arguments: [DatabaseKind.memory, .postgreSQL])
        func noteWithAZeroByte(in kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                try await stocks[0].receive([StockLine("mug", 1)], at: "berlin", key: .new(), note: "a\0b")
                #expect(try await stocks[0].history(of: "mug").first?.note == "a\u{FFFD}b")
            }
        }

        @Test
        func holdOfANewerVersionIsToldAsThat() async throws {
            try await DatabaseKind.memory.withShop { stocks, database in
                try await stocks[0].add(1, of: "mug")
                let hold = try await stocks[0].hold(1, of: "mug")
                try await database.run("UPDATE stock_holds SET shortfalls = '{}'")
                let error = await #expect(throws: StockError.self) { try await stocks[0].commit(hold.key) }
                #expect(error?.code == .newerSchema)
            }
        }
    }

    /// A database in which another process runs a statement just before the next transaction that writes.
    private struct InterruptedDatabase: SQLDatabase {
        let base: any SQLDatabase
        /// Nil again when that transaction has ended.
        let statement = Shared<SQL?>(nil)

        var dialect: SQLDialect { base.dialect }
        var tokenTable: FencedTokenTable { base.tokenTable }

        func transaction<Value: Sendable>(
            _ access: SQLAccess,
            by deadline: TransactionDeadline?,
            _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
        ) async throws -> Value {
            guard access == .writing, let interruption = statement.value else {
                return try await base.transaction(access, by: deadline, body)
            }
            try await base.run(interruption)
            defer { statement.change { $0 = nil } }
            return try await base.transaction(access, by: deadline, body)
        }

        func run(_ statement: SQL) async throws -> [SQLRow] { try await base.run(statement) }
        func changes(of topic: String) -> AsyncStream<Void> { base.changes(of: topic) }
    }

#endif
