// SPDX-License-Identifier: Apache-2.0

/// The units on hand of a SKU at a location.
public struct StockQuantity: Hashable, Sendable {
    /// The SKU.
    public var sku: String
    /// The location.
    public var location: String
    /// The number of units on hand, including held ones; 0 to 10^12.
    public var quantity: Int
    /// The level's state at the time of the export, if the entry is a row of an export.
    var exportedVersion: StockVersion?

    /// Creates an entry for an import.
    public init(_ sku: String, at location: String, _ quantity: Int) {
        self.sku = sku
        self.location = location
        self.quantity = quantity
    }

    var place: StockPlace { StockPlace(sku: sku, location: location) }

    func validate() throws(StockError) {
        try place.validate()
        guard try quantity.validatedQuantity() >= 0 else {
            throw StockError(.invalidArgument, "the quantity of \(sku) is negative")
        }
    }
}

/// The plan of an import, relative to the levels at its start.
public struct StockImport: Hashable, Sendable {
    /// What an import does with an entry.
    @nonexhaustive public enum Outcome: String, Hashable, Sendable {
        /// The level is new.
        case created
        /// The level gets the entry's quantity.
        case changed
        /// The level already has the entry's quantity.
        case unchanged
        /// The level differs from the entry, and stays as it is.
        case notApplied
    }

    /// An entry, and what the import does with it.
    public struct Row: Hashable, Sendable {
        /// The entry.
        public let entry: StockQuantity
        /// The units on hand before the import; `nil` for a new level.
        public internal(set) var onHand: Int?
        /// What the import does with the entry.
        public internal(set) var outcome: Outcome = .created

        var needsWrite: Bool { outcome == .created || outcome == .changed }
    }

    /// The entries, ordered by SKU and location.
    public internal(set) var rows: [Row] = []
    /// Human-readable warnings about the import.
    public internal(set) var warnings: [String] = []

    /// The number of new levels.
    public var createdCount: Int { rows.count { $0.outcome == .created } }
    /// The number of levels whose quantity changes.
    public var changedCount: Int { rows.count { $0.outcome == .changed } }
    /// The number of levels that already have their entry's quantity.
    public var unchangedCount: Int { rows.count { $0.outcome == .unchanged } }
    /// The number of levels that differ from their entry, because they have moved since its export or its import.
    public var notAppliedCount: Int { rows.count { $0.outcome == .notApplied } }
}
