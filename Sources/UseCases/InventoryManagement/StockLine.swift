// SPDX-License-Identifier: Apache-2.0

/// So many units of one article.
public struct StockLine: Hashable, Sendable, Codable {
    /// The article, by its stock keeping unit.
    public var sku: String
    /// In the smallest unit that is sold: pieces, grams or millimetres.
    public var quantity: Int

    /// So many units of one article.
    public init(_ sku: String, _ quantity: Int) {
        (self.sku, self.quantity) = (sku, quantity)
    }
}

extension StockLine {
    var article: Name { Name(sku) }
}

/// What there is too little of.
public struct Shortfall: Hashable, Sendable, Codable {
    /// The article.
    public let sku: String
    /// How many units were asked for, in all lines together.
    public let requested: Int
    /// How many there are.
    public let available: Int
}
