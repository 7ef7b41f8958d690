// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The state of a level when it was exported.
struct StockVersion: Hashable, Sendable {
    let number: Int64
    let onHand: Int

    /// The version of a row that was added to an export: its level did not exist.
    static let absent: StockVersion = StockVersion(number: -1, onHand: -1)

    func conflict(with level: StockLevel) -> String? {
        guard self != StockVersion(level) else { return nil }
        let change = self == .absent ? "has no version, but exists with" : "has moved since the export, to"
        return "\(level.sku) at \(level.location) \(change) \(level.onHand)"
    }

    /// Returns the text of the version column in an export.
    ///
    /// The text starts with a letter, so that spreadsheets do not convert it, and a checksum ties it to its row.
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
            throw .invalid(
                "its version is not that of \(place.sku) at \(place.location): restore the name if a spreadsheet changed it, or clear the version of a new row"
            )
        }
    }
}
