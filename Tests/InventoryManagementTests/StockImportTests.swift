// SPDX-License-Identifier: Apache-2.0

#if SQLite

    import FencedStorage
    import Foundation
    import InventoryManagement
    import Testing

    struct StockImportTests {
        private let stock: Inventory

        init() async throws {
            stock = try await Inventory(SQLiteDatabase.inMemory())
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

        @Test(arguments: [("mug", "Berlin"), ("mug", "All warehouses"), ("417", "berlin"), ("Mug", "berlin")])
        func aNewNameHasToBeDeclared(sku: String, location: String) async throws {
            let entries = [StockQuantity(sku, at: location, 1)]
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(entries) }
            #expect(
                error?.message.contains(
                    location == "berlin" ? "--allow-similar-skus" : "--new-location '\(location)'"
                )
                    == true
            )
            #expect(
                try await stock.importQuantities(entries, newLocations: [location], allowsSimilarSKUs: true)
                    .createdCount == 1
            )
            #expect(try await stock.importQuantities(entries).unchangedCount == 1)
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
            try await stock.importQuantities(
                StockCSV(Array(export.replacing("quantity", with: "Counted").utf8), options: options).quantities
            )
            #expect(try await [onHand("mug"), onHand("plate")] == [4, 9])
        }

        @Test
        func aRowThatWasAddedToAnExportCreatesItsLevelOnce() async throws {
            let added = try StockCSV(Array((StockCSV.header + "\ncap,berlin,5,").utf8)).quantities
            for created in [1, 0] { #expect(try await stock.importQuantities(added).createdCount == created) }
            try await sell("cap")
            let error = await #expect(throws: StockError.self) { try await stock.importQuantities(added) }
            #expect(error?.code == .countOutdated)
            #expect(try await onHand("cap") == 4)
        }

        @Test(arguments: [false, true])
        func anInterruptedImportResumesUnlessAnotherHasFinished(isOvertaken: Bool) async throws {
            let entries = (0..<2_001).map { StockQuantity("sku-\($0)", at: "berlin", 5) }
            let first = Task {
                try await stock.importQuantities(entries) { _ in withUnsafeCurrentTask { $0?.cancel() } }
            }
            await #expect(throws: CancellationError.self) { try await first.value }
            try await sell("sku-0")
            if isOvertaken { try await stock.importQuantities([StockQuantity("sku-0", at: "berlin", 9)]) }
            #expect(try await stock.importQuantities(entries).createdCount == 1)
            #expect(try await onHand("sku-0") == (isOvertaken ? 5 : 4))
            try await sell("sku-1")
            // A finished import does not suppress a later count with the same result.
            #expect(try await stock.importQuantities(entries).changedCount == (isOvertaken ? 1 : 2))
        }
    }

#endif
