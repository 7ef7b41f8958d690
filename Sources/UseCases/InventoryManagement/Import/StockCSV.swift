// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The quantities in a CSV file: `sku,location,quantity`, or an export of Shopify or WooCommerce.
public struct StockCSV: Sendable {
    /// The header of an export.
    public static let header: String = "sku,location,quantity"
    static let defaultLocation: String = "default"

    /// In the order of the file.
    public let quantities: [StockQuantity]
    /// Which rows were skipped or adjusted.
    public let warnings: [String]
    /// Which columns were used, for people to check.
    public let columnSummary: String
    /// Whether neither the file nor the options name a location.
    let usesDefaultLocation: Bool
    /// How to confirm that a Shopify export adds to the default location; nil for other files, or if the options confirm it.
    let locationConfirmation: String?

    /// Reads a file in UTF-8 or UTF-16, with commas, semicolons, tabs or bars, and any title rows.
    ///
    /// - Parameters:
    ///   - bytes: the contents.
    ///   - location: for a file without locations, where it is `default` otherwise; a file with others is refused.
    /// - Throws: ``StockError`` with `invalidArgument`, which names every bad row, or why the file is ambiguous.
    public init(_ bytes: [UInt8], location: String? = nil) throws(StockError) {
        try self.init(bytes, options: Options(location: location))
    }

    /// Reads a file with a column mapping, or a rule for duplicates.
    ///
    /// - Throws: ``StockError`` with `invalidArgument`; its message has a line for each bad row.
    public init(_ bytes: [UInt8], options: Options) throws(StockError) {
        if let location = options.location { try Name(location).validate("a location") }
        var (records, columns): (CSVRecords, StockColumns) = try Self.findHeader(in: TextDecoder.utf8(bytes), options)
        var rows: StockRows = StockRows(columns, options, records)
        do {
            while let cells = try records.next() {
                try rows.read(cells, row: records.row, isMalformed: records.isMalformed)
            }
            try rows.checkTotalColumn()
        } catch {
            throw .invalid((rows.problems + [error.message]).joined(separator: "\n"))
        }
        guard rows.problems.isEmpty else {
            let advice: String = "correct \(rows.problems.count == 1 ? "that row" : "these rows"), or pass "
            throw .invalid(
                (rows.problems + [advice + rows.remedies.sorted().joined(separator: ", and ")]).joined(separator: "\n")
            )
        }
        (quantities, warnings) = (rows.quantities, rows.warnings)
        columnSummary = columns.summary(fixedLocation: options.location ?? Self.defaultLocation)
        usesDefaultLocation = options.location == nil && !columns.hasLocations
        locationConfirmation =
            columns.isShopify && options.location == nil && options.locationColumn == nil
            ? columns.location.map { "pass --location-column \(columns.header.quoted([$0]))" }
                ?? StockColumns.perLocationAdvice
            : nil
        guard !quantities.isEmpty || !rows.hasRows else {
            throw .invalid((warnings + ["no row has stock to import (\(columnSummary))"]).joined(separator: "\n"))
        }
    }

    /// The row of a level in an export; text that a spreadsheet would evaluate gets an apostrophe, which reading removes.
    public static func row(of level: StockLevel) -> String {
        "\(StockCell.escaped(level.sku)),\(StockCell.escaped(level.location)),\(level.onHand)"
    }

    private static func findHeader(in bytes: [UInt8], _ options: Options) throws(StockError) -> (
        CSVRecords, StockColumns
    ) {
        var refusal: StockError?
        for delimiter in ",;\t|".utf8 {
            var records: CSVRecords = CSVRecords(bytes, delimiter: delimiter)
            while records.row < 100, let cells = try? records.next() {
                do {
                    if let columns = try StockColumns(StockHeader(cells), options) { return (records, columns) }
                } catch {
                    // A title row can mention SKUs too.
                    refusal = refusal ?? error
                }
            }
        }
        guard !bytes.starts(with: [0x50, 0x4B, 3, 4]) else {
            throw .invalid("this is a workbook or a ZIP file; save it as CSV")
        }
        throw refusal
            ?? .invalid(
                "no header with a column \"\(options.skuColumn ?? "SKU")\" is in the first 100 rows: pass --sku-column NAME, or add the header \(header)"
            )
    }
}
