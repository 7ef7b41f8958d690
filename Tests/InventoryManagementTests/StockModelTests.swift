// SPDX-License-Identifier: Apache-2.0

#if SQLite && PostgreSQL

    import FencedStorage
    import Foundation
    import InventoryManagement
    import RedlockTesting
    import TestSupport
    import Testing

    /// Two processes send each request of a seeded sequence at once, and the result must be the model's.
    @Suite(.timeLimit(.minutes(10)))
    struct StockModelTests {
        private typealias Request = @Sendable (Inventory) async throws -> Any

        @Test(arguments: [DatabaseKind.memory, .postgreSQL])
        func duplicatedRequestsAgreeWithTheModel(_ kind: DatabaseKind) async throws {
            let count = ProcessInfo.processInfo.environment["REDLOCK_STOCK_SEEDS"].flatMap(Int.init) ?? 8
            try await kind.withShop { (stocks, _) async throws in
                for seed in 0..<count { #expect(try await difference(seed, stocks, StockModel()) == nil) }
                #expect(try await stocks[0].audit().differences.isEmpty)
            }
        }

        @Test
        func aModelThatTakesUnitsByLocationDisagrees() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                for seed in 0..<8 where try await difference(seed, stocks, StockModel(ignoresBackorders: true)) != nil {
                    return
                }
                Issue.record("the sequences never mix shipped and backordered units")
            }
        }

        @Test(arguments: [DatabaseKind.memory, .postgreSQL], [false, true])
        func aRetryMatchesABindingOfEitherRelease(_ kind: DatabaseKind, wasUsedBy030: Bool) async throws {
            try await kind.withShop { stocks, database in
                try await stocks[0].add(5, of: "mug")
                let old = try await stocks[0].hold(1, of: "mug")
                let request = "refuse\n1 mug" + (wasUsedBy030 ? "\u{1F}berlin" : "")
                _ = try await database.write { try $0.run("UPDATE stock_holds SET request = \(request)") }
                func reserve(_ key: String, _ locations: LocationChoice) async throws -> Hold {
                    try await stocks[0].reserve(
                        [StockLine("mug", 1)],
                        for: .seconds(60),
                        key: .init(key, created: .now),
                        from: locations
                    )
                }
                #expect(try await reserve(old.key, .only(["berlin"])).expiry == old.expiry)
                if !wasUsedBy030 { #expect(try await reserve(old.key, .fewestParcels).expiry == old.expiry) }
                _ = try await reserve("new", .only(["berlin"]))
                await #expect(throws: StockError.self) { try await reserve("new", .fewestParcels) }
            }
        }

        @Test(arguments: [DatabaseKind.memory, .postgreSQL])
        func oneOfTwoDuplicatesReportsTheChange(_ kind: DatabaseKind) async throws {
            try await kind.withShop { stocks, _ in
                let (lines, key) = ([StockLine("mug", 1)], IdempotencyKey("delivery", created: .now))
                async let first = stocks[0].receiveOnce(lines, at: "berlin", key: key, note: nil)
                let second = try await stocks[1].receiveOnce(lines, at: "berlin", key: key, note: nil)
                let isRepeat = try await first.isRepeat
                #expect(isRepeat != second.isRepeat)
            }
        }

        @Test
        func aSoldOutSKUKeepsItsLocation() async throws {
            try await DatabaseKind.memory.withShop { stocks, _ in
                try await stocks[0].define("mug", at: "berlin")
                let file = try StockCSV(Array("sku,qty\nmug,5".utf8))
                await #expect(throws: StockError.self) {
                    try await stocks[0].importQuantities(file.quantities)
                }
            }
        }

        private func difference(_ seed: Int, _ stocks: [Inventory], _ start: StockModel) async throws -> String? {
            var (model, random, sku) = (start, SeededRandom(seed: UInt64(seed) &* 0xD1B5_4A32_D192_ED03), "sku\(seed)")
            for location in ["a", "b"] {
                try await stocks[0].define(sku, at: location, backorderLimit: StockModel.backorderLimit)
            }
            for step in 100..<180 {
                var next = model
                let (isAccepted, request) = choose(sku, IdempotencyKey("\(sku)-\(step)", created: .now), &next, &random)
                if isAccepted { model = next }
                async let twin = outcome(request, stocks[1])
                let outcomes = try await [outcome(request, stocks[0]), twin]
                guard outcomes[0] == outcomes[1], (outcomes[0].map { _ in true } == .success(true)) == isAccepted else {
                    return
                        "seed \(seed), step \(step): \(outcomes), and the model \(isAccepted ? "accepts" : "refuses")"
                }
                if let found = try await compare(model, with: stocks[0], sku) {
                    return "seed \(seed), step \(step): \(found), not \(model)"
                }
                // Backorders of one millisecond are served by key, which would let an order pass an older part.
                try await Task.sleep(for: .milliseconds(1))
            }
            return nil
        }

        private func outcome(_ request: Request, _ stock: Inventory) async throws -> Result<Hold?, StockError> {
            do { return .success(try await request(stock) as? Hold) } catch let error as StockError {
                return .failure(error)
            }
        }

        private func compare(_ model: StockModel, with stock: Inventory, _ sku: String) async throws -> String? {
            for level in try await stock.levels(of: sku) {
                let place = level.location
                let expected = [
                    model.shelves[place], model.count("active", at: place),
                    model.count("committed", at: place, isOwed: true),
                ]
                if [level.onHand, level.held, level.backordered] != expected { return "\(level)" }
            }
            for order in model.orders.suffix(6) {
                let hold = try await stock.hold(order.key)
                let units = hold.lines.flatMap { line in
                    (0..<line.quantity - line.returned).map { "\(line.location) \($0 < line.backordered)" }
                }
                if hold.state.rawValue != order.state
                    || units.sorted() != order.units.map({ "\($0.location) \($0.isOwed)" }).sorted()
                {
                    return "\(hold)"
                }
            }
            return nil
        }

        /// Applies a random request to the model.
        private func choose(
            _ sku: String,
            _ key: IdempotencyKey,
            _ model: inout StockModel,
            _ random: inout SeededRandom
        ) -> (Bool, Request) {
            let (count, flag, places) = (
                Int.random(in: 1...4, using: &random), Bool.random(using: &random), ["a", "b"].shuffled(using: &random)
            )
            let lines = [StockLine(sku, count)]
            let index = model.orders.indices.suffix(3).randomElement(using: &random) ?? 0
            let (hold, state) = model.orders.isEmpty ? ("", "") : (model.orders[index].key, model.orders[index].state)
            switch Int.random(in: 0..<(model.orders.isEmpty ? 6 : 16), using: &random) {
            case 0, 1:
                return (model.add(count, at: places[0]), { try await $0.receive(lines, at: places[0], key: key) })
            case 2:
                let change = flag ? count : -count
                return (
                    model.add(change, at: places[0], fills: flag),
                    { try await $0.adjust(sku, at: places[0], by: change, key: key) }
                )
            case 3:
                let change = count - model.shelves[places[0], default: 0]
                return (
                    model.add(change, at: places[0]),
                    {
                        try await $0.importQuantities(
                            [StockQuantity(sku, at: places[0], count)],
                            key: key,
                            newLocations: places
                        )
                    }
                )
            case 4:
                return (
                    model.transfer(count, from: places[0], to: places[1]),
                    { try await $0.transfer(lines, from: places[0], to: places[1], key: key) }
                )
            case 6, 7:
                return (model.split(index, count, as: key.name), { try await $0.split(lines, of: hold, as: key) })
            case 8...10 where state != "committed":
                return (
                    model.commit(index, flag ? count : nil), { try await $0.commit(hold, lines: flag ? lines : nil) }
                )
            case 8...11:
                let reason: ReturnReason = flag ? .cancelled : places[0] == "a" ? .sentBack : .sentBackDamaged
                return (
                    model.takeBack(index, count, cancels: flag, restocks: reason != .sentBackDamaged),
                    { try await $0.takeBack(lines, of: hold, key: key, reason) }
                )
            case 12 where flag: return (model.release(index), { try await $0.release(hold) })
            case 12: return (state == "active", { try await $0.extend(hold, for: .seconds(1)) })
            default:
                let rule = [ShortageRule.refuse, .takeWhatThereIs, .backorder, .backorder].shuffled(using: &random)[0]
                let replaced = flag && state == "active" && model.release(index) ? hold : nil
                return (
                    model.reserve(
                        key.name,
                        count + 1,
                        from: places,
                        backorders: rule == .backorder,
                        partial: rule == .takeWhatThereIs
                    ),
                    {
                        try await $0.reserve(
                            [StockLine(sku, count + 1)],
                            for: .seconds(3_600),
                            key: key,
                            replacing: replaced,
                            whenShort: rule,
                            from: .only(places)
                        )
                    }
                )
            }
        }
    }

#endif
