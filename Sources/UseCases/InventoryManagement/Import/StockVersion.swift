// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The state of a level when it was exported.
struct StockVersion: Hashable, Sendable {
    let number: Int64
    let onHand: Int

    func conflict(with level: StockLevel) -> String? {
        guard self != StockVersion(level) else { return nil }
        return "\(level.sku) at \(level.location) has moved since the export, to \(level.onHand): export it again"
    }

    /// It starts with a letter, so that spreadsheets keep it as text, and its checksum binds it to its row.
    func text(for place: StockPlace) -> String {
        var hash: StableHash = StableHash()
        for text in [place.sku, place.location, "\(number) \(onHand)"] { hash.combine(text) }
        return "v\(number)_\(onHand)_\(String(hash.state >> 44, radix: 36))"
    }
}

extension StockVersion {
    init(_ level: StockLevel) { self.init(number: level.version, onHand: level.onHand) }

    init(_ text: String, of place: StockPlace) throws(StockError) {
        let numbers = text.dropFirst().split(separator: "_").prefix(2).compactMap { Int($0) }
        self.init(number: Int64(numbers.first ?? 0), onHand: numbers.last ?? 0)
        guard self.text(for: place) == text else {
            throw .invalid("its version is that of another SKU or location; clear it if the row is new")
        }
    }
}
