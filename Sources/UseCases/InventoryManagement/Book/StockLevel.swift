// SPDX-License-Identifier: Apache-2.0

/// How much there is of an article at a location.
public struct StockLevel: Hashable, Sendable, Codable {
    /// The article.
    public let sku: String
    /// Where it is.
    public let location: String
    /// Units that are there and were not sold, also those that are held.
    public internal(set) var onHand = 0
    /// Units that are reserved, and not sold yet.
    public internal(set) var held = 0
    /// Units that were sold and have still to come; those that are only held are in ``held``.
    public internal(set) var backordered = 0
    /// Units that are on their way.
    public internal(set) var incoming = 0
    /// How many more units than there are may be reserved.
    public internal(set) var backorderLimit = 0
    /// Units that are kept back from buyers.
    public internal(set) var safetyStock = 0
    /// Raised whenever units come or go.
    var version: Int64 = 0
    /// The fencing token of the last count.
    var countToken: Int64 = 0

    init(sku: String, location: String) {
        (self.sku, self.location) = (sku, location)
    }

    /// Units that can be reserved and are there.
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
