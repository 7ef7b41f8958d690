// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// Collects the quantities of a stock file, and what is wrong with its rows.
struct StockRows {
    private let columns: StockColumns
    private let options: StockCSV.Options
    private var row: Int = 0
    private var entries: [(value: StockQuantity, row: Int, isDuplicated: Bool)] = []
    private var indices: [StockPlace: Int] = [:]
    /// The first row and the number of rows of each remark.
    private var remarks: [String: (row: Int, count: Int)] = [:]
    private var skipped: [String] = []
    private var columnWarnings: [String] = []
    /// The first value of each unused column that may be the location.
    private var rivalValues: [Int: String] = [:]
    /// Exceeds the width of the header if every row ends with delimiters.
    private let width: Int
    private var totals: TotalColumnDetector
    private(set) var problems: [String] = []
    /// The options that would resolve the problems.
    private(set) var remedies: Set<String> = []

    /// - Parameter records: positioned after the header.
    init(_ columns: StockColumns, _ options: StockCSV.Options, _ records: CSVRecords) {
        var (records, narrowest): (CSVRecords, Int) = (records, .max)
        while narrowest > columns.header.width, let cells = try? records.next() {
            if cells.contains(where: { !$0.isEmpty }) { narrowest = min(narrowest, cells.count) }
        }
        (self.columns, self.options, width) = (columns, options, max(narrowest, columns.header.width))
        totals = TotalColumnDetector(columnCount: columns.sources.count)
    }

    var hasRows: Bool { row > 0 }

    var quantities: [StockQuantity] {
        entries.lazy.filter { !$0.isDuplicated || options.duplicates != .skip }.map {
            StockQuantity($0.value.sku, at: $0.value.location, max(0, $0.value.quantity))
        }
    }

    var warnings: [String] {
        columnWarnings
            + remarks.sorted { $0.key < $1.key }.map {
                "row \($1.row)\($1.count > 1 ? " and \($1.count - 1) more" : ""): \($0)"
            } + skipped
    }

    /// Throws if the row shows that the columns are ambiguous.
    mutating func read(_ cells: [String], row: Int, isMalformed: Bool) throws(StockError) {
        guard let last = cells.lastIndex(where: { !$0.isEmpty }) else { return }
        self.row = row
        guard !isMalformed else { return reject(CSVRecords.quotingRule + " (the cell may span the next lines)") }
        guard try !isHeader(cells.prefix(through: last)), isAligned(cells, lastFilled: last) else { return }
        if !columns.isShopExport,
            cells.contains(where: { $0.utf8.contains { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") } })
        {
            remark("a cell spans several lines; check that no stray quote has swallowed a row")
        }
        func cell(_ index: Int) -> String { index < cells.count ? StockCell.unescaped(cells[index]) : "" }
        let sku: String = sku(in: cell(columns.sku))
        if columns.isShopExport, sku.isEmpty {
            // Each further image of a product has a row without a quantity.
            let isImage: Bool = columns.isShopify && columns.sources.flatMap(\.columns).allSatisfy { cell($0).isEmpty }
            if !isImage { remark("skipped, as it has no SKU") }
            return
        }
        if ["", "no", "false"].contains(columns.tracker.map(cell)?.lowercased()) {
            return remark("skipped, as its stock is not tracked")
        }
        if skipsAsTotal([sku] + (columns.location.map { [cell($0)] } ?? []), among: cells) { return }
        for column in columns.unreadPlaces
        where (try? StockCell.number(cell(column))) != nil || cell(column) == "not stocked" {
            let titles: String = columns.header.quoted(columns.sources[0].columns + [column])
            throw .invalid("\(titles) may be locations: \(StockColumns.perLocationAdvice)")
        }
        if columns.sources.count > 1 { totals.observe(columns.sources.map { cell($0.columns[0]) }) }
        for source in columns.sources {
            // Shopify writes no decimals, so this column is no location.
            if source.location != nil, options.quantityColumn == nil,
                cell(source.columns[0]).dropLast(2).last.map(".,".contains) == true
            {
                throw columns.ambiguity(columns.sources.flatMap(\.columns), for: "quantity")
            }
            let found: StockQuantity?
            do { found = try entry(sku, from: source, cell) } catch {
                reject(
                    (source.location == nil ? "" : "the cell under \(columns.header.quoted(source.columns)): ")
                        + error.message
                )
                continue
            }
            guard let found else { continue }
            try checkRivals(of: found, cell)
            add(found)
        }
    }

    /// Call after the last row.
    mutating func checkTotalColumn() throws(StockError) {
        guard let total = totals.total else { return }
        let title: String = columns.header.quoted(
            total.indices.flatMap { columns.sources[$0].columns },
            separator: " or "
        )
        let problem: String = "the column \(title) equals the sum of the other locations"
        guard total.isConclusive else { return columnWarnings.append("imported, although \(problem) in most rows") }
        throw .invalid("\(problem): delete it, or \(StockColumns.perLocationAdvice)")
    }

    /// Skipping the header of a second table would read its rows by the columns of the first.
    private mutating func isHeader(_ cells: ArraySlice<String>) throws(StockError) -> Bool {
        let (header, quantity): (StockHeader, Int) = (columns.header, columns.sources[0].columns[0])
        // The length check skips long descriptions, and allows for a byte order mark and quotes.
        guard cells.dropFirst(quantity).first.flatMap({ Int($0) }) == nil,
            cells.contains(where: {
                $0.utf8.count <= header.titles[columns.sku].utf8.count + 5
                    && StockHeader.key($0) == header.keys[columns.sku]
            }),
            cells.allSatisfy({ (try? StockCell.number($0)) == nil })
        else { return false }
        let keys: [String] = cells.map(StockHeader.key)
        guard
            keys.firstIndex(of: header.keys[columns.sku]) == columns.sku
                || Set(keys).intersection(header.keys).subtracting([""]).count > 1
        else { return false }
        guard keys == header.keys else {
            throw .invalid("row \(row) begins a table with other columns: import each table from its own file")
        }
        reject("it repeats the header; if it begins another location, import each table from its own file")
        return true
    }

    /// Rejects a row whose values an unquoted delimiter may have shifted, even if it has only pushed out an empty cell.
    private mutating func isAligned(_ cells: [String], lastFilled last: Int) -> Bool {
        let (header, quantity): (StockHeader, Int) = (columns.header, columns.sources[0].columns[0])
        let fillsUntitled: Bool =
            last >= header.titles.count && cells.dropFirst(quantity + 1).contains { Double($0) != nil }
        guard cells.count > header.width || fillsUntitled else { return true }
        let isWider: Bool = cells.count > width
        let problem: String = "it has more cells than the header has titles; quote values that contain the delimiter"
        if last >= header.width {
            reject("\(problem), and name all columns")
        } else if options.quantityColumn == nil ? fillsUntitled || isWider : options.skipsInvalidRows && isWider {
            let scope: String = columns.sources.count > 1 ? " for each location" : ""
            reject(problem, remedy: "--quantity-column NAME\(scope) if no value is shifted")
        } else {
            remark("imported, although \(problem)")
            return true
        }
        return false
    }

    private mutating func sku(in text: String) -> String {
        let hasPrefix: Bool = text.utf8.first == UInt8(ascii: "'") && text.dropFirst().first?.isNumber == true
        if hasPrefix, !columns.isShopify { remark("the SKU begins with an apostrophe, which is kept") }
        let sku: String = hasPrefix && columns.isShopify ? String(text.dropFirst()) : text
        if StockCell.isScientific(sku) {
            remark(
                "the SKU looks like a number that a spreadsheet has rounded (E+); export it again, and open the column as text"
            )
        }
        return sku
    }

    private mutating func entry(_ sku: String, from source: StockColumns.Source, _ cell: (Int) -> String)
        throws(StockError) -> StockQuantity?
    {
        let text: String = source.columns.map(cell).first { !$0.isEmpty } ?? ""
        if columns.isShopExport, ["", "not stocked", "parent", "n/a"].contains(text.lowercased()) {
            remark("skipped, as its quantity is \(text.isEmpty ? "blank" : "\"\(text.lowercased())\"")")
            return nil
        }
        let location: String =
            source.location ?? columns.location.map(cell) ?? options.location ?? StockCSV.defaultLocation
        guard options.location ?? location == location else {
            throw .invalid(
                "its location is \(location.isEmpty ? "blank" : location.printable()), not \(options.location ?? "")"
                    + (source.location == nil ? "" : "; select one location with --quantity-column NAME")
            )
        }
        guard !(sku + location).unicodeScalars.contains("\u{FFFD}") else {
            throw .invalid("it is not UTF-8; save the file as \"CSV UTF-8\"")
        }
        for (role, value) in [("SKU", sku), ("location", location), ("quantity", text)] where value.isEmpty {
            throw .invalid("its \(role) is blank")
        }
        if StockCell.isError(sku) || StockCell.isError(location) {
            remark("its SKU or location looks like a spreadsheet error")
        }
        var entry: StockQuantity = StockQuantity(sku, at: location, try StockCell.number(text).validUnits())
        if columns.isShopExport { try entry.place.validate() } else { try entry.validate() }
        for units in columns.unsellable.map(cell) where !["", "not stocked"].contains(units.lowercased()) {
            entry.quantity -= try StockCell.number(units).validUnits()
        }
        if columns.unsubtracted.contains(where: { Int(cell($0)) ?? 0 > 0 }) {
            remark("its quantity may include committed or unavailable units; reserve or remove those")
        }
        if entry.quantity < 0 { remark("oversold; a level that would be negative is imported as 0") }
        return entry
    }

    private mutating func checkRivals(of entry: StockQuantity, _ cell: (Int) -> String) throws(StockError) {
        for column in columns.rivalQuantities
        where max(0, (try? StockCell.number(cell(column))) ?? entry.quantity) != max(0, entry.quantity) {
            throw columns.ambiguity(columns.sources[0].columns + [column], for: "quantity")
        }
        for column in columns.rivalLocations where !cell(column).isEmpty {
            let value: String = cell(column)
            // With --at, one value throughout is another name of that location.
            let isUniform: Bool = rivalValues.updateValue(value, forKey: column) ?? value == value
            if value != entry.location {
                remark("the column \(columns.header.quoted([column])) is ignored, and names another location")
            }
            guard options.location == nil ? value != entry.location : !isUniform else { continue }
            if let used = columns.location { throw columns.ambiguity([used, column], for: "location") }
            let title: String = columns.header.quoted([column])
            throw .invalid(
                "the column \(title) may be the location: pass --location-column \(title), or --location-column none"
            )
        }
    }

    private mutating func skipsAsTotal(_ labels: [String], among cells: [String]) -> Bool {
        guard labels.contains(where: { StockCell.isTotal($0, includingVariants: !columns.isShopExport) }) else {
            // A footer can have its label in any column; the length check skips descriptions.
            for label in cells where label.utf8.count < 100 && StockCell.mentionsTotal(label) {
                remark("the cell \"\(label.printable(limit: 60))\" looks like a total; check that the row is stock")
            }
            return false
        }
        // An export can have any name.
        let isName: Bool = columns.header.titles.joined(separator: ",") == StockCSV.header && !labels.contains("")
        remark(
            isName
                ? "imported, although it looks like a total"
                : "skipped as a total; if it is stock, import it under the header \(StockCSV.header)"
        )
        return !isName
    }

    private mutating func add(_ entry: StockQuantity) {
        guard let index = indices[entry.place] else {
            indices[entry.place] = entries.count
            return entries.append((entry, row, false))
        }
        entries[index].isDuplicated = true
        switch options.duplicates {
        case .refuse:
            let hint: String =
                StockCell.isScientific(entry.sku) ? " (a spreadsheet seems to have rounded these SKUs)" : ""
            problems.append(
                "row \(row): \(entry.sku) at \(entry.location) is in row \(entries[index].row) as well\(hint)"
            )
            remedies.insert("--duplicates sum, first, last or skip")
        case .sum:
            do {
                entries[index].value.quantity = try (entries[index].value.quantity + entry.quantity).validUnits()
            } catch { reject(error.message) }
        case .last: entries[index].value = entry
        case .first, .skip: break
        }
        remark("a duplicate SKU, resolved by the rule \"\(options.duplicates)\"")
    }

    private mutating func reject(_ reason: String, remedy: String = "--skip-invalid") {
        guard !options.skipsInvalidRows else { return skipped.append("row \(row): skipped: \(reason)") }
        problems.append("row \(row): \(reason)")
        remedies.insert(remedy)
    }

    private mutating func remark(_ text: String) { remarks[text, default: (row, 0)].count += 1 }
}
