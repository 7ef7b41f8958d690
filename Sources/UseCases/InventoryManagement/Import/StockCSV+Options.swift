// SPDX-License-Identifier: Apache-2.0

extension StockCSV {
    /// Options that resolve ambiguities in a CSV file.
    ///
    /// A column is named by its header, in any case; `Stock#2` is the second column of that name.
    public struct Options: Hashable, Sendable {
        /// The location of all rows; a file that names others is refused.
        ///
        /// Defaults to `nil`, which uses the file's locations, or `default` if it has none.
        public var location: String?
        /// The header of the SKU column; `nil`, the default, detects it.
        public var skuColumn: String?
        /// The header of the column of units on hand; `nil`, the default, detects it.
        ///
        /// A named column is read as is, without subtracting Shopify's `Committed` and `Unavailable`.
        public var quantityColumn: String?
        /// The header of the location column; `nil`, the default, detects it, and `"none"` ignores a `Location` column.
        public var locationColumn: String?
        /// The decimal mark of ambiguous numbers such as `1,250`; `nil`, the default, refuses them.
        public var decimalMark: DecimalMark?
        /// The policy for several rows with the same SKU and location; defaults to `.refuse`.
        public var duplicates: DuplicateRule = .refuse
        /// Whether to skip invalid rows with a warning instead of refusing the file; defaults to `false`.
        public var skipsInvalidRows: Bool = false
        /// Whether the quantities are added to the stock, so that a plus sign is not ambiguous.
        package var isDelivery: Bool = false

        /// Creates options that refuse every ambiguity.
        public init(location: String? = nil) { self.location = location }
    }

    /// The character before the decimal places of a number.
    @nonexhaustive public enum DecimalMark: Hashable, Sendable {
        /// A decimal point: `1,250` is 1250.
        case point
        /// A decimal comma: `1.250` is 1250.
        case comma
    }

    /// The policy for several rows with the same SKU and location.
    @nonexhaustive public enum DuplicateRule: Hashable, Sendable {
        /// Refuses the file.
        case refuse
        /// Adds up the quantities.
        case sum
        /// Uses the first row.
        case first
        /// Uses the last row.
        case last
        /// Skips all of the rows and leaves the level unchanged.
        case skip
    }
}
