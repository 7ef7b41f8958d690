// SPDX-License-Identifier: Apache-2.0

/// The stock of one SKU at one location.
public struct StockLevel: Hashable, Sendable, Codable {
    /// The SKU.
    public let sku: String
    /// The location.
    public let location: String
    /// The number of unsold units in stock, including held ones.
    public internal(set) var onHand = 0
    /// The number of units that are reserved but not yet sold.
    public internal(set) var held = 0
    /// The number of units sold but not yet in stock; unsold backorders count as ``held``.
    public internal(set) var backordered = 0
    /// The number of units expected from suppliers, for information only.
    public internal(set) var incoming = 0
    /// The number of units that may be reserved beyond the stock.
    public internal(set) var backorderLimit = 0
    /// The number of units withheld from sale.
    public internal(set) var safetyStock = 0
    /// Raised whenever units come or go.
    var version: Int64 = 0
    /// The fencing token of the last count.
    var countToken: Int64 = 0

    init(sku: String, location: String) {
        (self.sku, self.location) = (sku, location)
    }

    /// The number of units that can be reserved now: `onHand - held - backordered - safetyStock`, and at least 0.
    public var available: Int { max(0, balance - safetyStock) }

    /// Units that can be reserved, also those that have still to come.
    var orderable: Int { max(0, balance - safetyStock + backorderLimit) }

    /// What would be left if all holds were sold; never below minus the limit.
    var balance: Int { onHand - held - backordered }
}

/// Where units are taken from: an article at a location.
struct StockPlace: Hashable, Comparable, Sendable {
    let article: Name
    let site: Name

    var sku: String { article.text }
    var location: String { site.text }

    init(sku: String, location: String) {
        (article, site) = (Name(sku), Name(location))
    }

    static func < (one: StockPlace, other: StockPlace) -> Bool {
        one.article == other.article ? one.site < other.site : one.article < other.article
    }
}

extension StockLevel {
    var place: StockPlace { StockPlace(sku: sku, location: location) }
    var article: Name { Name(sku) }
}
