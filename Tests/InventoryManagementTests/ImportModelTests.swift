// SPDX-License-Identifier: Apache-2.0

#if SQLite
    import FencedStorage
    import Foundation
    import InventoryManagement
    import RedlockTesting
    import TestSupport
    import Testing

    /// Mixes exports, edits, imports, kills, sales and restores: the store equals a simple model, or the import fails.
    struct ImportModelTests {
        /// The first and the last SKUs fall into different batches; the others never change.
        fileprivate static let skus = ["a", "b", "y", "z"]
        fileprivate static let filler = (0..<1_998).map { StockQuantity("m\($0)", at: "hall", 1) }

        private struct File {
            var quantities: [String: Int]
            /// The exported lines and quantities, if the file is an export.
            var export: (lines: [String: String], quantities: [String: Int])?
            /// The SKUs that an import or a correction has changed since the export.
            var corrected: Set<String> = []

            func entries() throws -> [StockQuantity] {
                let lines = ImportModelTests.skus.map { sku in
                    "\(sku),hall,\(quantities[sku] ?? 0)"
                        + (export?.lines[sku].map { "," + $0.split(separator: ",")[3] } ?? "")
                }
                let header = export == nil ? "sku,location,quantity" : StockCSV.header
                return try StockCSV(Array(([header] + lines).joined(separator: "\n").utf8)).quantities
                    + ImportModelTests.filler
            }
        }

        private struct Shop {
            let stock: Inventory
            var model = Dictionary(uniqueKeysWithValues: ImportModelTests.skus.map { ($0, 20) })
            var files: [File] = []
            /// The interrupted imports, each with the SKUs that another import has set since.
            var interrupted: [[Int]: Set<String>] = [:]
            var failureCount = 0
            var successCount = 0

            mutating func correct(_ sku: String, to quantity: Int) {
                if model.updateValue(quantity, forKey: sku) != quantity {
                    for index in files.indices { files[index].corrected.insert(sku) }
                }
            }

            mutating func importFile(_ file: File, restores: Bool, isKilled: Bool) async throws {
                let entries = try file.entries()
                let identity = skus.compactMap { file.quantities[$0] } + [restores && file.export != nil ? 1 : 0]
                let isResumed = interrupted[identity] != nil
                let overwritten = skus.prefix(2).filter {
                    interrupted[identity]?.contains($0) == true && model[$0] != file.quantities[$0]
                }
                let result = await Task { [stock] in
                    try await stock.importQuantities(entries, restoresQuantities: restores) { count in
                        if isKilled, count < entries.count { withUnsafeCurrentTask { $0?.cancel() } }
                    }
                }.result
                if case .failure(let error as StockError) = result {
                    #expect(
                        error.code == .countOutdated && (file.export != nil || !overwritten.isEmpty) && !restores,
                        "\(error)"
                    )
                    return failureCount += 1
                }
                let plan = try? result.get()
                #expect(overwritten.isEmpty || restores, "another import's quantity stays in silence")
                #expect((plan == nil) == (isKilled && (!isResumed || !overwritten.isEmpty)))
                let before = model
                for sku in overwritten + skus[(isResumed ? 2 : 0)..<(plan == nil ? 2 : 4)] {
                    guard let quantity = file.quantities[sku] else { continue }
                    if restores || file.export?.quantities[sku] != quantity {
                        if model[sku] != quantity { interrupted = interrupted.mapValues { $0.union([sku]) } }
                        correct(sku, to: quantity)
                    } else {
                        #expect(model[sku] == quantity || !file.corrected.contains(sku), "\(sku) differs in silence")
                    }
                }
                interrupted[identity] = plan == nil ? [] : nil
                guard let plan else { return }
                successCount += 1
                #expect(plan.changedCount == skus.count { model[$0] != before[$0] })
                #expect(plan.notAppliedCount == skus.count { model[$0] != file.quantities[$0] })
            }

            mutating func step(_ number: Int, _ random: inout SeededRandom) async throws {
                let (sku, key) = (
                    skus[.random(in: 0..<4, using: &random)], IdempotencyKey("key-\(number)", created: Date())
                )
                let index = files.indices.suffix(2).randomElement(using: &random)
                switch (Int.random(in: 0..<12, using: &random), index) {
                case (0, _), (_, nil):
                    var lines: [String: String] = [:]
                    for sku in skus { lines[sku] = try await StockCSV.row(of: stock.levels(of: sku)[0]) }
                    files.append(File(quantities: model, export: (lines, model)))
                case (1, _):
                    files.append(
                        File(
                            quantities: Dictionary(
                                uniqueKeysWithValues: skus.map { ($0, .random(in: 20...29, using: &random)) }
                            )
                        )
                    )
                case (2, let index?): files[index].quantities[sku] = .random(in: 20...29, using: &random)
                case (3...5, _):
                    try await stock.commit(stock.reserve([StockLine(sku, 1)], for: .seconds(600), key: key).key)
                    model[sku, default: 0] -= 1
                case (6, _):
                    try await stock.receive([StockLine(sku, 2)], at: "hall", key: key)
                    model[sku, default: 0] += 2
                case (7, _):
                    try await stock.adjust(sku, at: "hall", by: 1, key: key)
                    correct(sku, to: model[sku, default: 0] + 1)
                case (_, let index?):
                    try await importFile(
                        files[index],
                        restores: Int.random(in: 0..<4, using: &random) == 0,
                        isKilled: Int.random(in: 0..<3, using: &random) == 0
                    )
                }
            }
        }

        @Test
        func theStoreEqualsTheModel() async throws {
            var (failureCount, successCount) = (0, 0)
            for seed in 0..<Repetition.count(60) {
                var shop = Shop(stock: try await Inventory(SQLiteDatabase.inMemory()))
                var random = SeededRandom(seed: UInt64(seed) &* 0xD1B5_4A32_D192_ED03)
                try await shop.stock.importQuantities(File(quantities: shop.model).entries())
                for number in 0..<40 {
                    try await shop.step(number, &random)
                    for sku in Self.skus {
                        try #require(
                            try await shop.stock.levels(of: sku)[0].onHand == shop.model[sku],
                            "seed \(seed), step \(number)"
                        )
                    }
                }
                #expect(try await shop.stock.audit().differences.isEmpty)
                failureCount += shop.failureCount
                successCount += shop.successCount
            }
            #expect(failureCount > 0 && successCount > 0)
        }
    }
#endif
