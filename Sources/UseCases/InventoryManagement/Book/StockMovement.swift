// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// An entry in the history of stock changes.
public struct StockMovement: Hashable, Sendable {
    /// The cause of a movement.
    @nonexhaustive public enum Kind: String, Hashable, Sendable, Codable {
        /// A delivery was received.
        case received
        /// A hold was sold.
        case sold
        /// A buyer returned units.
        case returned
        /// Units moved to or from another location.
        case transferred
        /// Units were found, lost or damaged.
        case adjusted
        /// A count or an import set the quantity.
        case counted
        /// A repair reconciled the history with the units on hand.
        case repaired
        /// The sum of all earlier movements, which a purge has deleted.
        case purged
    }

    /// The SKU.
    public let sku: String
    /// The location.
    public let location: String
    /// The cause of the movement.
    public let kind: Kind
    /// The change in units on hand; negative for a decrease.
    public let quantity: Int
    /// The key of the hold, the delivery or the adjustment.
    public let key: String
    /// The note that was supplied with the change, if any.
    public let note: String?
    /// The time of the movement.
    public var date: Date { time.date }

    let time: UnixTime
    /// The level's version after this movement, which is unique for the SKU and location.
    let version: Int64
}
