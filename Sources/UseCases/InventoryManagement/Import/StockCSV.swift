// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The quantities in a CSV file: `sku,location,quantity`, or an export of Shopify, WooCommerce or Magento.
public struct StockCSV: Sendable {
    /// The header of an export.
    public static let header: String = "sku,location,quantity,stock_version"
    package static let defaultLocation: String = "default"

    /// The parsed quantities, in file order.
    public let quantities: [StockQuantity]
    /// Messages about rows that were skipped or adjusted.
    public let warnings: [String]
    /// A human-readable summary of the columns that were used.
    public let columnSummary: String
    /// Whether neither the file nor the options name a location.
    package let usesDefaultLocation: Bool
    /// Messages that list the invalid rows and the remedy; empty if all rows are valid.
    package let rejectionMessages: [String]
    /// The rows whose quantity is unknown, so that only their names can be checked.
    package let unreadEntries: [StockQuantity]

    /// Reads a file in UTF-8 or UTF-16, with commas, semicolons, tabs or bars, and any title rows.
    ///
    /// - Parameters:
    ///   - bytes: The contents of the file.
    ///   - location: The location of all rows; see ``Options/location``.
    /// - Throws: ``StockError`` with `invalidArgument` if the file is ambiguous or has invalid rows; it lists up to 20.
    public init(_ bytes: [UInt8], location: String? = nil) throws(StockError) {
        try self.init(bytes, options: Options(location: location))
    }

    /// Reads a file with a column mapping, or a rule for duplicates.
    ///
    /// - Throws: ``StockError`` with `invalidArgument`; its message has a line for each of the first 20 bad rows.
    public init(_ bytes: [UInt8], options: Options) throws(StockError) {
        try self.init(validRowsOf: bytes, options: options)
        guard rejectionMessages.isEmpty else { throw .invalid(rejectionMessages.joined(separator: "\n")) }
    }

    package init(validRowsOf bytes: [UInt8], options: Options) throws(StockError) {
        if let location = options.location { try Name(location).validate("a location") }
        var (records, columns): (CSVRecords, StockColumns) = try Self.findHeader(in: TextDecoder.utf8(bytes), options)
        var rows = StockRows(columns, options)
        while let cells = try records.next() { try rows.read(cells, from: records) }
        quantities = columns.problems.isEmpty ? rows.quantities : []
        unreadEntries = rows.unreadEntries + (columns.problems.isEmpty ? [] : rows.quantities)
        warnings = rows.warnings
        columnSummary = columns.summary(fixedLocation: options.location ?? Self.defaultLocation)
        usesDefaultLocation = options.location == nil && !columns.hasLocations
        let advice = "correct the file, or pass " + rows.remedies.sorted().joined(separator: ", and ")
        rejectionMessages =
            columns.problems + (rows.problems.isEmpty ? [] : rows.problems.truncatedForDisplay + [advice])
        guard quantities.isEmpty, rows.hasRows, rejectionMessages.isEmpty else { return }
        throw .invalid(
            (warnings.truncatedForDisplay + ["no row has stock to import (\(columnSummary))"]).joined(separator: "\n")
        )
    }

    /// Returns the export row of a level.
    ///
    /// Text that looks like a spreadsheet formula is prefixed with an apostrophe, which an import removes.
    public static func row(of level: StockLevel) -> String {
        "\(StockCell.escaped(level.sku)),\(StockCell.escaped(level.location)),\(level.onHand),\(StockVersion(level).text(for: level.place))"
    }

    private static func findHeader(in bytes: [UInt8], _ options: Options) throws(StockError) -> (
        CSVRecords, StockColumns
    ) {
        var doubtful: (CSVRecords, StockColumns)?
        var widest: [String] = []
        var refusal: StockError?
        for delimiter in ",;\t|".utf8 {
            var records: CSVRecords = CSVRecords(bytes, delimiter: delimiter)
            do {
                while records.row < 100, let cells = try records.next() {
                    if cells.count(where: { !$0.isEmpty }) > widest.count(where: { !$0.isEmpty }) { widest = cells }
                    guard let columns = StockColumns(StockHeader(cells), options) else { continue }
                    if columns.problems.isEmpty { return (records, columns) }
                    // A title row can mention SKUs too.
                    doubtful = doubtful ?? (records, columns)
                }
            } catch {
                // The file may have another delimiter.
                refusal = refusal ?? error
            }
        }
        if let doubtful { return doubtful }
        guard !bytes.starts(with: [0x50, 0x4B, 3, 4]) else {
            throw .invalid("this is a workbook or a ZIP file; save it as CSV")
        }
        if let refusal, widest.count(where: { !$0.isEmpty }) < 2 { throw refusal }
        throw missingSKUColumn(in: StockHeader(widest), options)
    }

    /// Returns the error for a file without a SKU column, with all the options that its likely header needs.
    private static func missingSKUColumn(in header: StockHeader, _ options: Options) -> StockError {
        let title: String = options.skuColumn ?? "SKU"
        let quantities: [Int] =
            options.quantityColumn.map(header.find(title:)) ?? StockFormat.plain.quantityColumns(in: header)
        let hasLocation: Bool =
            options.location != nil || options.locationColumn != nil || !header.find("location", "sourcecode").isEmpty
        let reasons: [String?] = [
            "none of the first 100 rows has the title \"\(title)\": pass --sku-column NAME",
            header.titles.count < 2 ? nil : header.problem(with: quantities, for: "quantity"),
            header.titles.count < 2 || hasLocation
                ? nil : "if the store has locations, also pass --at LOCATION or --location-column NAME",
        ]
        return StockError(.invalidArgument, reasons: reasons.compactMap(\.self))
    }
}
