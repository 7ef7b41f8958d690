// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// Units that came, or went: an entry of the history, which only grows.
public struct StockMovement: Hashable, Sendable {
    /// Why units came or went.
    @nonexhaustive public enum Kind: String, Hashable, Sendable, Codable {
        /// A delivery came.
        case received
        /// A hold was sold.
        case sold
        /// A buyer sent units back.
        case returned
        /// Units went to another location, or came from there.
        case transferred
        /// Units were found, lost or damaged.
        case adjusted
        /// A count found another number.
        case counted
        /// The history was made to agree with the stock.
        case repaired
    }

    /// The article.
    public let sku: String
    /// Where it is.
    public let location: String
    /// Why they came or went.
    public let kind: Kind
    /// How many units came; below zero if they went.
    public let quantity: Int
    /// The key of the hold, the delivery or the adjustment.
    public let key: String
    /// What people are to know of it.
    public let note: String?
    /// When it was.
    public var date: Date { time.date }

    let time: UnixTime
    /// The version of the level after it, which tells it from all others of the article.
    let version: Int64
}
