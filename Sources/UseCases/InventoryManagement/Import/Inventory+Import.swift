// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import Redlock

extension Inventory {
    private static let importBatchSize: Int = 2_000

    /// Sets the units on hand of many levels, creates missing ones, and fills backorders; other levels stay.
    ///
    /// Everything is validated first. Batches are then committed one by one, so that sales continue.
    ///
    /// - Parameters:
    ///   - quantities: each SKU and location at most once.
    ///   - key: a repeat with the same key skips committed batches, and so keeps later sales; without one, it sets them again.
    ///   - isDryRun: validates and reports without writing.
    ///   - progress: receives the number of committed entries.
    /// - Returns: a summary.
    /// - Throws: ``StockError``, with `insufficient` if a quantity is below what is promised to buyers.
    @discardableResult
    public func importQuantities(
        _ quantities: [StockQuantity],
        key: IdempotencyKey? = nil,
        isDryRun: Bool = false,
        progress: @Sendable (Int) -> Void = { _ in }
    ) async throws -> StockImport {
        let base: IdempotencyKey =
            try key?.validated()
            ?? IdempotencyKey(
                "import-" + String(runtime.randomBits(), radix: 36),
                created: UnixTime(milliseconds: runtime.wallTime().milliseconds).date
            )
        let starts: [Int] = Array(stride(from: 0, to: quantities.count, by: Self.importBatchSize))
        try Name("\(base.name)/\(quantities.count)").validate("a key with its batch number")
        let request: String = "import \(Self.digest(of: quantities))"
        let appliedCount: Int = try await firstUnapplied(of: starts, base, request) ?? quantities.count
        var summary: StockImport = try await validate(quantities, appliedCount: appliedCount)
        var isRepeat: Bool = !isDryRun
        for start in starts where !isDryRun {
            let batch: ArraySlice<StockQuantity> = quantities[start...].prefix(Self.importBatchSize)
            let batchKey: IdempotencyKey = IdempotencyKey("\(base.name)/\(start)", created: base.created)
            let skus: Set<Name> = Set(batch.map(\.place.article))
            do {
                let wasApplied: Bool = try await desk.decide(
                    StockNeeds(requests: [Name(batchKey.name)], skus: skus, backordersOf: skus)
                ) { book throws(StockError) in
                    let wasApplied: Bool = book.formerRequests[Name(batchKey.name)] != nil
                    try book.once(batchKey, request) { book throws(StockError) in
                        try book.setQuantities(batch, cause: base.name)
                    }
                    return wasApplied
                }
                isRepeat = isRepeat && wasApplied
            } catch let error as StockError where start > 0 {
                throw StockError(
                    error.code,
                    "\(error); \(start) of \(quantities.count) entries are imported, and the key \(base.name) resumes",
                    shortfalls: error.shortfalls
                )
            }
            progress(batch.endIndex)
        }
        // A concurrent duplicate may have committed since the validation.
        if isRepeat { (summary.createdCount, summary.changedCount, summary.unchangedCount) = (0, 0, quantities.count) }
        return summary
    }

    /// Returns the start of the first batch that is not committed, and checks the key as a commit would.
    private func firstUnapplied(of starts: [Int], _ key: IdempotencyKey, _ request: String) async throws -> Int? {
        try await StockError.translating { [database] in
            try await database.read { transaction in
                for start in starts {
                    let name: String = "\(key.name)/\(start)"
                    guard let row = try transaction.row("SELECT request FROM stock_requests WHERE name = \(name)")
                    else {
                        if let oldest: UnixTime = try transaction.row("SELECT oldest_key_ms FROM stock_memory")?.get(
                            "oldest_key_ms"
                        ) {
                            try StockBook(now: transaction.time(), oldestKey: oldest).requireRemembered(key)
                        }
                        return start
                    }
                    guard try row.get("request") == request else {
                        throw StockError(
                            .keyReused,
                            "the key \(key.name) belongs to another request: the file or its options have changed, or 0.3.0 read it differently; use a new key"
                        )
                    }
                }
                return nil
            }
        }
    }

    private func validate(_ quantities: [StockQuantity], appliedCount: Int) async throws -> StockImport {
        var indices: [StockPlace: Int] = Dictionary(minimumCapacity: quantities.count)
        var (skus, locations): (SimilarNames, SimilarNames) = (SimilarNames(), SimilarNames())
        for (index, entry) in quantities.enumerated() {
            try entry.validate()
            guard indices.updateValue(index, forKey: entry.place) == nil else {
                throw StockError(.invalidArgument, "\(entry.sku) at \(entry.location) is listed twice")
            }
            skus.check(entry.place.article, isImported: true)
            locations.check(entry.place.site, isImported: true)
        }
        var summary: StockImport = StockImport(unchangedCount: appliedCount)
        var conflicts: [(location: String, shortfall: Shortfall)] = []
        try await forEachPageOfLevels { levels in
            for level in levels {
                skus.check(level.article, isImported: false)
                locations.check(level.place.site, isImported: false)
                guard let index = indices[level.place], index >= appliedCount else { continue }
                let (quantity, promised): (Int, Int) = (
                    quantities[index].quantity, level.held + level.backordered - level.backorderLimit
                )
                if quantity == level.onHand { summary.unchangedCount += 1 } else { summary.changedCount += 1 }
                if quantity < promised {
                    conflicts.append(
                        (level.location, Shortfall(sku: level.sku, requested: promised, available: quantity))
                    )
                }
            }
        }
        guard conflicts.isEmpty else {
            let list: [String] = conflicts.map {
                "\($1.sku) at \($0) would have \($1.available), and buyers hold \($1.requested)"
            }
            throw StockError(
                .insufficient,
                "nothing was imported: \(list.joined(separator: "; ")); commit or release those holds first",
                shortfalls: conflicts.map(\.shortfall)
            )
        }
        summary.createdCount = quantities.count - summary.changedCount - summary.unchangedCount
        summary.warnings = locations.warnings + skus.warnings
        return summary
    }

    /// Detects a key that is reused for other data.
    private static func digest(of quantities: [StockQuantity]) -> UInt64 {
        quantities.reduce(into: StableHash()) { hash, entry in
            hash.combine(entry.sku)
            hash.combine(Int64(entry.quantity))
            hash.combine(entry.location)
        }.state
    }
}
