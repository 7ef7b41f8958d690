// SPDX-License-Identifier: Apache-2.0

extension StockCSV {
    /// How to read a file that is ambiguous.
    ///
    /// A column is named by its header, in any case; `Stock#2` is the second column of that name.
    public struct Options: Hashable, Sendable {
        /// The location of all rows; a file with others is refused.
        public var location: String?
        /// The column of the SKUs.
        public var skuColumn: String?
        /// The column of the units on hand, from which nothing is subtracted.
        public var quantityColumn: String?
        /// The column of the locations; `none` ignores a column with the title `Location`.
        public var locationColumn: String?
        /// How to read a number such as `1,250`; by default, it is refused.
        public var decimalMark: DecimalMark?
        /// What to do with a SKU that has several rows for one location.
        public var duplicates: DuplicateRule = .refuse
        /// Whether invalid rows are skipped with a warning, instead of refusing the file.
        public var skipsInvalidRows: Bool = false

        /// Creates options that refuse every ambiguity.
        public init(location: String? = nil) { self.location = location }
    }

    /// The character before the decimal places of a number.
    @nonexhaustive public enum DecimalMark: Hashable, Sendable {
        /// `1,250` is a thousand and 250.
        case point
        /// `1.250` is a thousand and 250.
        case comma
    }

    /// Which quantity counts if a SKU has several rows for one location.
    @nonexhaustive public enum DuplicateRule: Hashable, Sendable {
        /// The file is refused.
        case refuse
        /// The rows are different units.
        case sum
        /// The first row counts.
        case first
        /// The last row counts.
        case last
        /// No row counts, and the level stays as it is.
        case skip
    }
}
