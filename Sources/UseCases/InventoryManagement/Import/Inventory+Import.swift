// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import FoundationSubset
import Redlock

extension Inventory {
    /// Sets the units on hand of many levels, creates missing ones, and fills backorders; other levels stay.
    ///
    /// Validates all entries, then commits batches of 2,000 while sales continue. To resume an interrupted import,
    /// repeat it within ``Configuration/keyLife``. A row of an export changes its level only if it was edited.
    ///
    /// - Parameters:
    ///   - quantities: The entries, with each SKU and location at most once.
    ///   - key: Makes a repeat change nothing, even after the import has finished.
    ///   - newLocations: The locations that may be created; not needed for a single location in an empty store.
    ///   - allowsNewSKUs: Whether SKUs may be created; not needed in an empty store.
    ///   - restoresQuantities: Whether to apply all rows of an export, which undoes every change since, including sales,
    ///     and the rows of an interrupted import that another import has overwritten.
    ///   - isDryRun: Whether to validate and report without importing.
    ///   - progress: Called with the number of committed entries.
    /// - Returns: What the import has done with each entry.
    /// - Throws: ``StockError`` with `insufficient` if a quantity is below what is promised to buyers, or
    ///   `countOutdated` if the level of an edited row has moved since its export, or that of another row was corrected.
    @discardableResult
    public func importQuantities(
        _ quantities: [StockQuantity],
        key: IdempotencyKey? = nil,
        newLocations: [String] = [],
        allowsNewSKUs: Bool = false,
        restoresQuantities: Bool = false,
        isDryRun: Bool = false,
        progress: @Sendable (Int) -> Void = { _ in }
    ) async throws -> StockImport {
        let entries: [StockQuantity] =
            restoresQuantities ? quantities.map { StockQuantity($0.sku, at: $0.location, $0.quantity) } : quantities
        // A restore applies the rows that a plain import of the file leaves alone, so it is another import.
        let digest: UInt64 = quantities.digest &+ (entries == quantities ? 0 : 1)
        let unkeyedName: String = "(import) \(String(digest, radix: 36))"
        let now: Date = UnixTime(milliseconds: runtime.wallTime().milliseconds).date
        let earlier: ImportProgress = try await earlierProgress(
            of: entries.count,
            digest: String(digest),
            key: key?.validated() ?? IdempotencyKey(unkeyedName, created: now)
        )
        var planner: ImportPlanner = try ImportPlanner(entries, after: earlier)
        try await forEachPageOfLevels { for level in $0 { planner.compare(with: level) } }
        planner.reconsider(try await overwritten(planner.resumedRows), isRestoring: restoresQuantities)
        let plan: StockImport = try planner.result(
            unexplained: try await unexplained(planner.drifts),
            newLocations: newLocations,
            allowsNewSKUs: allowsNewSKUs
        )
        guard !isDryRun else { return plan }
        // Imports purge their own table, so that a user that only sells needs no privilege on it.
        _ = try await StockError.translating {
            try await database.run("DELETE FROM stock_imports WHERE \(sql: Self.isExpiredBatch)")
        }
        try await apply(plan.rows, after: earlier, progress: progress)
        // Only keys remain of a finished import, so that the same file can be a later count.
        let cleanup: SQL = "DELETE FROM stock_imports WHERE \(sql: Self.isBatch(of: unkeyedName))"
        _ = try await StockError.translating { try await database.run(cleanup) }
        return plan
    }

    private static let isExpiredBatch: SQL = "key_ms < (SELECT oldest_key_ms FROM stock_memory)"

    /// A condition that includes all batches of an import; it also matches those of a key such as `NAME/other`.
    private static func isBatch(of name: String) -> SQL { "name > \(name + "/") AND name < \(name + "0")" }

    private func earlierProgress(of count: Int, digest: String, key: IdempotencyKey) async throws -> ImportProgress {
        let query: SQL = """
            SELECT * FROM stock_imports
            WHERE (\(sql: Self.isBatch(of: key.name)) OR digest = \(digest)) AND NOT \(sql: Self.isExpiredBatch)
            """
        let batches: [ImportBatch] = try await StockError.translating { [database] in
            try await database.read { try $0.rows(query).map(ImportBatch.init) }
        }.filter { $0.digest == digest || Name($0.importName) == Name(key.name) }
        if !batches.contains(where: { Name($0.importName) == Name(key.name) }) {
            try await batcher.decide(StockNeeds()) { state throws(StockError) in try state.requireWithinRetention(key) }
        }
        return try ImportProgress(of: count, digest: digest, key: key, earlier: batches)
    }

    /// Commits the pending batches; in PostgreSQL two at a time, so that this process and the server work in parallel.
    private func apply(_ rows: [StockImport.Row], after earlier: ImportProgress, progress: (Int) -> Void) async throws {
        let width: Int = database.dialect == .sqlite ? 1 : 2
        func batch(from start: Int) -> ArraySlice<StockImport.Row> { rows[start...].prefix(ImportBatch.size) }
        let pending: [(start: Int, records: [ImportBatch], isRecorded: Bool)] = earlier.batches.filter {
            !$0.isRecorded || batch(from: $0.start).contains(where: \.needsWrite)
        }
        var count: Int = rows.count - pending.reduce(0) { $0 + batch(from: $1.start).count }
        do {
            try await withThrowingTaskGroup(of: Int.self) { group in
                var waiting: ArraySlice<(start: Int, records: [ImportBatch], isRecorded: Bool)> = pending[...]
                func startNext() {
                    guard let (start, records, _) = waiting.popFirst() else { return }
                    group.addTask { [rows = batch(from: start)] in
                        try await self.apply(rows, as: records, plannedAfter: earlier.applied[start]?.appliedTime)
                        return rows.count
                    }
                }
                for _ in 0..<width { startNext() }
                while let committed = try await group.next() {
                    count += committed
                    progress(count)
                    if !waiting.isEmpty { try Task.checkCancellation() }
                    startNext()
                }
            }
        } catch let error as StockError where count > 0 || width > 1 && pending.count > 1 {
            let message: String =
                "\(error); at least \(count) of \(rows.count) entries are imported, and a repeat resumes"
            throw StockError(error.code, message, shortfalls: error.shortfalls)
        }
    }

    private func apply(_ rows: ArraySlice<StockImport.Row>, as records: [ImportBatch], plannedAfter: UnixTime?)
        async throws
    {
        let entries: [StockQuantity] = rows.filter(\.needsWrite).map(\.entry)
        let skus: Set<Name> = Set(entries.lazy.map(\.place.skuName))
        try await batcher.decide(StockNeeds(imports: Set(records.map(\.name)), skus: skus, backordersOf: skus)) {
            state throws(StockError) in try state.apply(entries, as: records, plannedAfter: plannedAfter)
        }
    }
}

extension [StockQuantity] {
    /// A hash of the entries, which identifies a repeated request.
    var digest: UInt64 {
        reduce(into: StableHash()) { hash, entry in
            hash.combine(entry.sku)
            hash.combine(Int64(entry.quantity))
            hash.combine(entry.location)
        }.state
    }
}
