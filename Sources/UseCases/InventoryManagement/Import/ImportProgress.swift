// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

/// The record of a committed batch of an import.
struct ImportBatch: Hashable, Sendable {
    /// The number of entries in a batch, which are taken in the order of their SKUs and locations.
    static let size: Int = 2_000

    /// The import's key, or else a name that is derived from the digest.
    let importName: String
    /// The index of the batch's first entry.
    let start: Int
    /// The hash of all entries of the import.
    let digest: String
    let keyTime: UnixTime
    /// The time of the commit; nil before it.
    var appliedTime: UnixTime?

    var name: Name { Name("\(importName)/\(start)") }
    var row: [SQLValue] { [.text(name.text), .text(digest), appliedTime.sqlValue, keyTime.sqlValue] }
}

extension ImportBatch {
    init(_ row: SQLRow) throws {
        let name: Substring.UTF8View = (try row.get("name") as String)[...].utf8
        let slash: String.Index = name.lastIndex(of: UInt8(ascii: "/")) ?? name.startIndex
        self.init(
            importName: String(decoding: name[..<slash], as: UTF8.self),
            start: Int(String(decoding: name[slash...].dropFirst(), as: UTF8.self)) ?? 0,
            digest: try row.get("digest"),
            keyTime: try row.get("key_ms"),
            appliedTime: try row.get("applied_ms")
        )
    }
}

/// What earlier attempts have committed of an import.
struct ImportProgress: Sendable {
    /// The batches that are committed, by their start.
    private(set) var applied: [Int: ImportBatch] = [:]
    /// Each batch, under the names of this import and of the interrupted ones of the same entries.
    private(set) var batches: [(start: Int, records: [ImportBatch], isRecorded: Bool)] = []

    /// Whether nothing is left to commit, so that a repeat changes nothing.
    var isFinished: Bool { applied.count >= batches.count }

    /// - Parameter earlier: The stored batches that have the import's key or its digest.
    init(of count: Int, digest: String, key: IdempotencyKey, earlier: [ImportBatch]) throws(StockError) {
        let starts: StrideTo<Int> = stride(from: 0, to: count, by: ImportBatch.size)
        var imports: [Name: [ImportBatch]] = Dictionary(grouping: earlier) { Name($0.importName) }
        let own: [ImportBatch] = imports.removeValue(forKey: Name(key.name)) ?? []
        guard own.allSatisfy({ $0.digest == digest }) else { throw .keyReused(key.name) }
        let batchCount: Int = Array(starts).count
        let interrupted: [[ImportBatch]] = imports.values.filter { $0.count < batchCount }
        let done: [ImportBatch] = own + interrupted.joined()
        applied = Dictionary(done.map { ($0.start, $0) }) {
            $0.appliedTime ?? $0.keyTime > $1.appliedTime ?? $1.keyTime ? $0 : $1
        }
        let names: [String] = [key.name] + interrupted.map { $0[0].importName }
        let recorded: Set<Name> = Set(done.map(\.name))
        for start in starts {
            let records: [ImportBatch] = names.map {
                ImportBatch(importName: $0, start: start, digest: digest, keyTime: UnixTime(key.created))
            }
            batches.append((start, records, records.allSatisfy { recorded.contains($0.name) }))
        }
    }
}

extension StockState {
    /// Applies a batch of an import, unless another attempt has done so since the plan was made.
    ///
    /// - Parameters:
    ///   - records: The batch under the name of each import that it belongs to, beginning with this one.
    ///   - plannedAfter: The time of the batch's last commit that the plan has taken into account.
    mutating func apply(_ entries: [StockQuantity], as records: [ImportBatch], plannedAfter: UnixTime?)
        throws(StockError)
    {
        if let reused = records.first(where: { imports[$0.name]?.digest ?? $0.digest != $0.digest }) {
            throw .keyReused(reused.importName)
        }
        let lastCommit: UnixTime? = records.compactMap { imports[$0.name]?.appliedTime }.max()
        guard lastCommit == nil || lastCommit == plannedAfter else { return }
        try setQuantities(entries, cause: records[0].importName)
        for var record in records {
            record.appliedTime = now
            imports[record.name] = record
        }
    }
}
