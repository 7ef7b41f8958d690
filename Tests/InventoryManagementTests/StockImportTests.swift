// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import FencedStorage
    import Foundation
    import InventoryManagement
    import Testing

    struct StockImportTests {
        private let database: SQLiteDatabase
        private let stock: Inventory

        init() async throws {
            database = try await SQLiteDatabase.inMemory()
            stock = try await Inventory(database)
            try await stock.importQuantities(["00417", "mug", "plate"].map { StockQuantity($0, at: "berlin", 5) })
        }

        private func sell(_ sku: String) async throws {
            let key = IdempotencyKey(UUID().uuidString, created: Date())
            _ = try await stock.reserve([StockLine(sku, 1)], for: .seconds(60), key: key)
            try await stock.commit(key)
        }

        private func onHand(_ sku: String) async throws -> Int {
            try await stock.levels(of: sku).reduce(0) { $0 + $1.onHand }
        }

        private func export() async throws -> [StockQuantity] {
            let lines = try await [StockCSV.header] + stock.levels().map(StockCSV.row)
            return try StockCSV(Array(lines.joined(separator: "\n").utf8)).quantities
        }

        @Test(arguments: [
            ("mug", "Berlin", "--new-location 'Berlin'"), ("mug", "All warehouses", "--new-location 'All warehouses'"),
            ("417", "berlin", "--new-skus"), ("Total", "berlin", "--new-skus"),
            ("mug\u{200B}", "berlin", #""mug\u{200B}""#),
        ])
        func aNewNameHasToBeDeclared(sku: String, location: String, hint: String) async throws {
            let entries = [StockQuantity(sku, at: location, 1)]
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(entries) }
            #expect(error?.message.contains(hint) == true)
            #expect(
                try await stock.importQuantities(entries, newLocations: [location], allowsNewSKUs: true).createdCount
                    == 1
            )
            #expect(try await stock.importQuantities(entries).unchangedCount == 1)
        }

        @Test
        func anExportDoesNotBringBackTheUnitsOfARemovedLevel() async throws {
            let backup = try await export()
            for _ in 0..<5 { try await sell("mug") }
            try await stock.remove("mug")
            let error = await #expect(throws: StockError.self) {
                try await stock.importQuantities(backup, allowsNewSKUs: true)
            }
            #expect(error?.message.contains("mug at berlin was removed") == true)
            #expect(try await Inventory(SQLiteDatabase.inMemory()).importQuantities(backup).createdCount == 3)
            try await stock.importQuantities(backup, allowsNewSKUs: true, restoresQuantities: true)
            #expect(try await onHand("mug") == 5)
        }

        @Test
        func anExportThatUndoesAMistakeNeedsARestore() async throws {
            let backup = try await export()
            try await stock.importQuantities([StockQuantity("mug", at: "berlin", 500)])
            try await sell("plate")
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(backup) }
            #expect(error?.code == .countOutdated && error?.message.contains("--restore") == true)
            #expect(error?.message.contains("plate") == false)
            #expect(try await stock.importQuantities(backup, restoresQuantities: true).changedCount == 2)
            #expect(try await [onHand("mug"), onHand("plate")] == [5, 5])
        }

        @Test(arguments: [
            ("on_hand - 2, version = version + 1", true), ("on_hand - 2", false),
            ("on_hand + 9, version = version + 1", false),
        ])
        func onlyAnotherWritersSalesExplainADifference(change: String, isExplained: Bool) async throws {
            let backup = try await export()
            try await sell("mug")
            try await database.run(
                "UPDATE stock_levels SET on_hand = \(sql: SQL(stringLiteral: change)) WHERE sku = 'mug'"
            )
            try await stock.receive([StockLine("mug", 4)], at: "berlin", key: IdempotencyKey("pallet", created: Date()))
            for _ in 0..<2 {
                #expect((try? await stock.importQuantities(backup))?.notAppliedCount == (isExplained ? 1 : nil))
                if isExplained { try await stock.repair(stock.audit()) }
            }
        }

        @Test
        func aRemovedSKUReturnsWithItsUnits() async throws {
            let key = IdempotencyKey("order", created: Date())
            _ = try await stock.reserve([StockLine("mug", 5)], for: .seconds(60), key: key)
            let error = await #expect(throws: StockError.self) { try await stock.remove("mug") }
            #expect(error?.code == .stillStocked)
            try await stock.commit(key)
            #expect(try await [stock.remove("mug"), stock.remove("mug")] == [1, 0])
            try await stock.takeBack(
                [StockLine("mug", 2)],
                of: "order",
                key: IdempotencyKey("return", created: Date()),
                .sentBack
            )
            #expect(try await onHand("mug") == 2)
            #expect(try await stock.audit().differences.isEmpty)
        }

        @Test
        func anEditedExportKeepsLaterSales() async throws {
            let export = try await ([StockCSV.header] + stock.levels().map(StockCSV.row)).joined(separator: "\n")
            func edited(_ sku: String) throws -> [StockQuantity] {
                try StockCSV(Array(export.replacing("\(sku),berlin,5", with: "\(sku),berlin,9").utf8)).quantities
            }
            try await sell("mug")
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(edited("mug")) }
            #expect(error?.code == .countOutdated)
            for changes in [1, 0] { #expect(try await stock.importQuantities(edited("plate")).changedCount == changes) }
            var options = StockCSV.Options()
            options.quantityColumn = "Counted"
            let renamed = export.replacing("quantity", with: "Counted").replacing(
                "plate,berlin,5",
                with: "plate,berlin,9"
            )
            try await stock.importQuantities(StockCSV(Array(renamed.utf8), options: options).quantities)
            #expect(try await [onHand("mug"), onHand("plate")] == [4, 9])
        }

        @Test
        func aRowThatWasAddedToAnExportCreatesItsLevelOnce() async throws {
            let added = try StockCSV(Array((StockCSV.header + "\ncap,berlin,5,").utf8)).quantities
            for created in [1, 0] {
                #expect(try await stock.importQuantities(added, allowsNewSKUs: true).createdCount == created)
            }
            try await sell("cap")
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(added) }
            #expect(error?.code == .countOutdated)
            #expect(try await onHand("cap") == 4)
        }

        @Test(arguments: [("launch", nil), (nil, "launch"), ("launch", "other")] as [(String?, String?)])
        func anInterruptedImportIsFoundUnderAnotherKey(first: String?, second: String?) async throws {
            let entries = (0..<2_001).map { StockQuantity("sku-\($0)", at: "berlin", 5) }
            let keys = [first, second].map { $0.map { IdempotencyKey($0, created: Date()) } }
            let attempt = Task {
                try await stock.importQuantities(entries, key: keys[0], allowsNewSKUs: true) { _ in
                    withUnsafeCurrentTask { $0?.cancel() }
                }
            }
            await #expect(throws: CancellationError.self) { try await attempt.value }
            try await sell("sku-0")
            #expect(try await stock.importQuantities(entries, key: keys[1]).createdCount == 1)
            try await sell("sku-999")
            for key in keys where key != nil {
                #expect(try await stock.importQuantities(entries, key: key).notAppliedCount == 2)
            }
            #expect(try await stock.importQuantities(entries).changedCount == 2)
        }

        @Test
        func aRowThatAnotherImportHasOverwrittenNeedsARestore() async throws {
            let entries = (0..<2_001).map { StockQuantity("sku-\($0)", at: "berlin", 5) }
            let attempt = Task {
                try await stock.importQuantities(entries, allowsNewSKUs: true) { _ in
                    withUnsafeCurrentTask { $0?.cancel() }
                }
            }
            await #expect(throws: CancellationError.self) { try await attempt.value }
            try await sell("sku-0")
            try await stock.importQuantities([StockQuantity("sku-1", at: "berlin", 9)])
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(entries) }
            #expect(error?.message.hasPrefix("sku-1 at berlin was imported") == true)
            try await stock.importQuantities(entries, restoresQuantities: true)
            #expect(try await [onHand("sku-0"), onHand("sku-1"), onHand("sku-999")] == [4, 5, 5])
        }

        @Test(arguments: [false, true])
        func anInterruptedImportResumes(isOvertaken: Bool) async throws {
            let entries = (0..<2_001).map { StockQuantity("sku-\($0)", at: "berlin", 5) }
            let first = Task {
                try await stock.importQuantities(entries, allowsNewSKUs: true) { _ in
                    withUnsafeCurrentTask { $0?.cancel() }
                }
            }
            await #expect(throws: CancellationError.self) { try await first.value }
            try await sell("sku-0")
            if isOvertaken { try await stock.importQuantities([StockQuantity("mug", at: "berlin", 9)]) }
            let resumed = try await stock.importQuantities(entries)
            #expect(resumed.createdCount == 1 && resumed.notAppliedCount == 1)
            #expect(try await onHand("sku-0") == 4)
            try await sell("sku-1")
            // A finished import does not suppress a later count with the same result.
            #expect(try await stock.importQuantities(entries).changedCount == 2)
        }
    }

#endif
