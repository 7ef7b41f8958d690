// SPDX-License-Identifier: Apache-2.0

/// The units on hand of a SKU at a location.
public struct StockQuantity: Hashable, Sendable {
    /// The SKU.
    public var sku: String
    /// The location.
    public var location: String
    /// The units, including held ones.
    public var quantity: Int
    /// Set if the entry is a row of an export.
    var origin: StockVersion?

    /// A quantity.
    public init(_ sku: String, at location: String, _ quantity: Int) {
        (self.sku, self.location, self.quantity) = (sku, location, quantity)
    }

    var place: StockPlace { StockPlace(sku: sku, location: location) }

    func validate() throws(StockError) {
        try place.validate()
        guard try quantity.validUnits() >= 0 else {
            throw StockError(.invalidArgument, "the quantity of \(sku) is negative")
        }
    }
}

/// What an import does, by the levels at its start.
public struct StockImport: Hashable, Sendable {
    /// How many levels are new.
    public internal(set) var createdCount: Int = 0
    /// How many get another quantity.
    public internal(set) var changedCount: Int = 0
    /// How many have the quantity, or were imported under the same key.
    public internal(set) var unchangedCount: Int = 0
    /// What people should know about it.
    public internal(set) var warnings: [String] = []
}
