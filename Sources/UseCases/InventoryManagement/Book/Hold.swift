// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// Units that are reserved for one buyer, and what became of them.
public struct Hold: Hashable, Sendable {
    /// What became of a hold.
    @nonexhaustive public enum State: String, Hashable, Sendable, Codable {
        /// Its units are kept for the buyer.
        case active
        /// Its units were sold.
        case committed
        /// The buyer gave its units back.
        case released
        /// The buyer took too long.
        case expired
        /// Its units were damaged or lost.
        case broken
    }

    /// So many units of one article from one location.
    public struct Line: Hashable, Sendable, Codable {
        /// The article.
        public let sku: String
        /// Where the units are.
        public let location: String
        /// How many; of a hold that was sold in part, those that were sold.
        public internal(set) var quantity: Int
        /// How many of them have still to come.
        public internal(set) var backordered = 0
        /// How many of them were sold and came back.
        public internal(set) var returned = 0

        var place: StockPlace { StockPlace(sku: sku, location: location) }
        var article: Name { Name(sku) }
    }

    /// The name of the key that it was reserved with.
    public let key: String
    /// What became of it.
    public internal(set) var state = State.active
    /// Its units.
    public internal(set) var lines: [Line]
    /// What there was too little of, if the buyer took what there was.
    public let shortfalls: [Shortfall]
    /// When it was reserved.
    public var created: Date { createdTime.date }
    /// Until when its units are kept for the buyer.
    public var expiry: Date { expiryTime.date }

    /// The date of its key.
    let keyTime: UnixTime
    let createdTime: UnixTime
    var expiryTime: UnixTime
    var endTime: UnixTime?
    /// What was asked for, so that another request with the same key is told.
    let request: String

    /// Precedes each location that ``request`` binds the hold to; names cannot contain it.
    static let bindingMark: Character = "\u{1F}"
    var unboundRequest: Substring { request.prefix { $0 != Self.bindingMark } }
    var binding: [String] { request.split(separator: Self.bindingMark).dropFirst().map(String.init) }

    /// How many units have still to come.
    public var backordered: Int { lines.reduce(0) { $0 + $1.backordered } }
}
