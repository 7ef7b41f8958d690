// SPDX-License-Identifier: Apache-2.0

import RedisTransport

/// The quantities in a CSV file: `sku,location,quantity`, or an export of Shopify or WooCommerce.
public struct StockCSV: Sendable {
    /// The header of an export.
    public static let header: String = "sku,location,quantity"

    /// In the order of the file.
    public private(set) var quantities: [StockQuantity] = []
    /// The first row and the number of rows of each remark.
    private var remarks: [String: (row: Int, count: Int)] = [:]

    /// Which rows were skipped or adjusted.
    public var warnings: [String] {
        remarks.sorted { $0.key < $1.key }.map {
            "row \($1.row)\($1.count > 1 ? " and \($1.count - 1) more" : ""): \($0)"
        }
    }

    /// Reads a file in UTF-8 or UTF-16, with commas, semicolons, tabs or bars, and any title rows.
    ///
    /// - Parameters:
    ///   - bytes: the contents.
    ///   - location: for a file without locations, where it is `default` otherwise; a file with others is refused.
    /// - Throws: ``StockError`` with `invalidArgument`, which names up to ten bad rows.
    public init(_ bytes: [UInt8], location: String? = nil) throws(StockError) {
        var (records, columns): (CSVRecords, StockColumns) = try Self.findHeader(in: TextDecoder.utf8(bytes))
        var rows: [StockPlace: Int] = [:]
        var problems: [String] = []
        while problems.count < 10, let cells = try records.next() {
            guard let last = cells.lastIndex(where: { !$0.isEmpty }) else { continue }
            do throws(StockError) {
                guard last < columns.count else {
                    throw Self.invalid("it has more cells than the header; quote values that contain the delimiter")
                }
                for source in columns.sources {
                    guard let entry = try entry(from: source, cells, columns, row: records.row, location: location)
                    else { continue }
                    if let other = rows.updateValue(records.row, forKey: entry.place) {
                        throw Self.invalid("\(entry.sku) at \(entry.location) is in row \(other) as well")
                    }
                    quantities.append(entry)
                }
            } catch {
                problems.append("row \(records.row): \(error)")
            }
        }
        guard problems.isEmpty else { throw Self.invalid(problems.joined(separator: "; ")) }
    }

    /// The row of a level in an export; text that a spreadsheet would evaluate gets an apostrophe, which reading removes.
    public static func row(of level: StockLevel) -> String {
        "\(escaped(level.sku)),\(escaped(level.location)),\(level.onHand)"
    }

    private mutating func entry(
        from source: StockColumns.Source,
        _ cells: [String],
        _ columns: StockColumns,
        row: Int,
        location wanted: String?
    ) throws(StockError) -> StockQuantity? {
        func cell(_ index: Int) -> String { index < cells.count ? Self.unescaped(cells[index]) : "" }
        func remark(_ text: String) { remarks[text, default: (row, 0)].count += 1 }
        let (sku, text): (String, String) = (cell(columns.sku), source.columns.map(cell).first { !$0.isEmpty } ?? "")
        if columns.isShopExport, sku.isEmpty || ["", "not stocked", "parent", "n/a"].contains(text.lowercased()) {
            remark(sku.isEmpty ? "skipped, as it has no SKU" : "skipped, as its stock is not tracked")
            return nil
        }
        let location: String = source.location ?? columns.location.map(cell) ?? wanted ?? "default"
        guard wanted ?? location == location else {
            throw Self.invalid("its location is \(location), not \(wanted ?? "")")
        }
        guard !(sku + location).unicodeScalars.contains("\u{FFFD}") else {
            throw Self.invalid("it is not UTF-8; save the file as \"CSV UTF-8\"")
        }
        var entry: StockQuantity = StockQuantity(sku, at: location, try Self.number(text))
        if columns.isShopExport, entry.quantity < 0 {
            remark("oversold, and imported as 0")
            entry.quantity = 0
        }
        if columns.unsellable.contains(where: { Int(cell($0)) ?? 0 > 0 }) {
            remark("the units on hand include committed or unavailable ones; reserve or remove those")
        }
        try entry.validate()
        return entry
    }

    private static func findHeader(in bytes: [UInt8]) throws(StockError) -> (CSVRecords, StockColumns) {
        for delimiter in ",;\t|".utf8 {
            var records: CSVRecords = CSVRecords(bytes, delimiter: delimiter)
            while records.row < 100, let cells = try? records.next() {
                if let columns = try StockColumns(cells) { return (records, columns) }
            }
        }
        throw invalid(
            bytes.starts(with: [0x50, 0x4B, 3, 4])
                ? "this is a workbook or a ZIP file; save it as CSV"
                : "no header with the columns \(header), or of Shopify or WooCommerce, is in the first 100 rows"
        )
    }

    /// Accepts the forms that mean the same whole number in every locale.
    private static func number(_ text: String) throws(StockError) -> Int {
        if let number = Int(text) { return number }
        let parts: [Substring] = text.split { "eE".contains($0) }
        if parts.count == 2, let exponent = Int(parts[1]),
            let value = Double(String(text.map { $0 == "," ? "." : $0 })), let number = Int(exactly: value)
        {
            guard parts[0].count(where: \.isNumber) > exponent else {
                throw invalid("the quantity \(text) may be rounded; write all its digits")
            }
            return number
        }
        var groups: [Substring] = text.split(omittingEmptySubsequences: false) { !$0.isNumber && $0 != "-" }
        var marks: [Character] = Array(text.filter { !$0.isNumber && $0 != "-" })
        if let mark = marks.last, ".,".contains(mark), !marks.dropLast().contains(mark), let fraction = groups.popLast()
        {
            if marks.count == 1, fraction.count == 3, groups[0] != "0" {
                throw invalid("the quantity \(text) is ambiguous; write it without a separator")
            }
            marks.removeLast()
            if fraction.contains(where: { $0 != "0" }) { groups = [] }
        }
        guard marks.allSatisfy({ $0 == marks[0] && ($0.isWhitespace || ".,'’".contains($0)) }),
            groups.dropFirst().allSatisfy({ $0.count == 3 }), let number = Int(groups.joined())
        else {
            throw invalid("the quantity \"\(text.prefix(40))\" is not a whole number")
        }
        return number
    }

    private static func needsEscape(_ first: Unicode.Scalar?) -> Bool {
        first.map("=+-@'＝＋－＠".unicodeScalars.contains) ?? false
    }

    private static func escaped(_ name: String) -> String {
        let text: String = needsEscape(name.unicodeScalars.first { !$0.properties.isWhitespace }) ? "'" + name : name
        guard text.utf8.contains(where: ",;|\"\t\r\n".utf8.contains) else { return text }
        return "\"" + text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }

    private static func unescaped(_ text: String) -> String {
        text.utf8.first == UInt8(ascii: "'") && needsEscape(text.unicodeScalars.dropFirst().first)
            ? String(text.unicodeScalars.dropFirst()) : text
    }

    private static func invalid(_ message: String) -> StockError { StockError(.invalidArgument, message) }
}
