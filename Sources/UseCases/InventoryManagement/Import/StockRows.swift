// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// Collects the quantities, warnings and errors from the rows of a stock file.
struct StockRows {
    let columns: StockColumns
    let options: StockCSV.Options
    private var row: Int = 0
    private var entries: [(value: StockQuantity, row: Int, isDuplicated: Bool)] = []
    private var indices: [StockPlace: Int] = [:]
    /// The first row and the number of rows to which each warning applies.
    private var rowsByWarning: [String: (row: Int, count: Int)] = [:]
    private var skipped: [String] = []
    /// The handles of the Shopify products that are not for sale; only the first row of a product has its status.
    private var notForSaleHandles: Set<String> = []
    /// The SKUs and locations of the rows whose quantity cannot be read, each with a quantity of 0.
    private(set) var unreadEntries: [StockQuantity] = []
    private(set) var problems: [String] = []
    /// The options that would resolve the problems.
    private(set) var remedies: Set<String> = []

    init(_ columns: StockColumns, _ options: StockCSV.Options) {
        self.columns = columns
        self.options = options
    }

    var hasRows: Bool { row > 0 }

    var quantities: [StockQuantity] { entries.filter { !$0.isDuplicated || options.duplicates != .skip }.map(\.value) }

    var warnings: [String] {
        rowsByWarning.sorted { $0.key < $1.key }.map {
            "row \($1.row)\($1.count > 1 ? " and \($1.count - 1) more" : ""): \($0)"
        } + skipped
    }

    mutating func read(_ cells: [String], from records: CSVRecords) throws(StockError) {
        guard cells.contains(where: { !$0.isEmpty }) else { return }
        row = records.row
        // Reject the header of a second table, whose rows would be parsed with the first table's columns.
        if cells.contains(columns.header.titles[columns.sku]), !cells.contains(where: { Int($0) != nil }),
            cells != columns.header.titles
        {
            throw .invalid("row \(row) begins a table with other columns: import each table from its own file")
        }
        if let problem = structuralProblem(of: cells, records) { return reject(problem) }
        var sku = StockCell.unescaped(cells[columns.sku])
        if columns.format.isShopify, sku.hasPrefix("'") { sku.removeFirst() }
        let isForSale = isForSale(cells)
        if columns.format != .plain, sku.isEmpty {
            // Each further image of a Shopify product has a row without a quantity.
            let hasQuantity: Bool = columns.sources[0].columns.first.map { !cells[$0].isEmpty } == true
            return hasQuantity ? addWarning("skipped, as it has no SKU") : ()
        }
        if isForSale, let tracker = columns.trackingColumn, ["", "no", "false"].contains(cells[tracker].lowercased()) {
            return addWarning("skipped, as its stock is not tracked")
        }
        for source in columns.sources {
            do { try add(sku, from: source, cells, isForSale: isForSale) } catch { reject(error.message) }
        }
    }

    private func structuralProblem(of cells: [String], _ records: CSVRecords) -> String? {
        let titles = columns.header.titles
        if records.isMalformed { return CSVRecords.quotingRule + " (the cell may span the next lines)" }
        guard (columns.minimumCellCount...titles.count).contains(cells.count) else {
            return
                "it has \(cells.count) cells, and the header \(titles.count); quote values that contain the delimiter"
        }
        guard columns.format == .plain else { return nil }
        if records.quotedDelimiterCount >= max(1, titles.count - 1) {
            return "a cell spans whole rows; look for a stray quote"
        }
        return titles.last == "" && cells.last != "" ? "it has a value in a last column without a title" : nil
    }

    private mutating func isForSale(_ cells: [String]) -> Bool {
        let isFlagged = columns.notForSaleColumns.contains { $1.contains(cells[$0].lowercased()) }
        guard columns.format == .shopifyProducts, let handle = columns.header.find("handle", "urlhandle").first else {
            return !isFlagged
        }
        if isFlagged { notForSaleHandles.insert(cells[handle]) }
        return !notForSaleHandles.contains(cells[handle])
    }

    private mutating func add(_ sku: String, from source: StockColumns.Source, _ cells: [String], isForSale: Bool)
        throws(StockError)
    {
        let text = source.columns.map { StockCell.unescaped(cells[$0]) }.first { !$0.isEmpty } ?? ""
        if columns.format != .plain, isForSale, !source.columns.isEmpty,
            ["", "not stocked", "parent", "n/a"].contains(text.lowercased())
        {
            return addWarning("skipped, as its quantity is \(text.isEmpty ? "blank" : "\"\(text.lowercased())\"")")
        }
        let named = source.location ?? columns.location.map { StockCell.unescaped(cells[$0]) }
        var entry = StockQuantity(sku, at: named ?? options.location ?? StockCSV.defaultLocation, 0)
        try StockCell.validate(name: sku, as: "SKU")
        try StockCell.validate(name: entry.location, as: "location")
        guard options.location ?? entry.location == entry.location else {
            throw .invalid("its location is \(entry.location), not \(options.location ?? "")")
        }
        if !isForSale {
            addWarning("imported as 0, because the shop marks it as not for sale")
        } else if !source.columns.isEmpty {
            do {
                entry.quantity = try sellableQuantity(text, cells)
            } catch {
                if !options.skipsInvalidRows { unreadEntries.append(entry) }
                throw error
            }
        }
        if columns.format != .plain, entry.quantity < 0 {
            entry.quantity = 0
            addWarning("oversold; a level that would be negative is imported as 0")
        }
        try entry.validate()
        if let text = columns.version.map({ cells[$0] }) {
            entry.exportedVersion = text.isEmpty ? .absent : try StockVersion(text, of: entry.place)
        }
        try add(entry)
    }

    private mutating func sellableQuantity(_ text: String, _ cells: [String]) throws(StockError) -> Int {
        guard options.isDelivery || !text.hasPrefix("+") else {
            throw .invalid(
                "the quantity \(text.printable(limit: 40)) has a plus sign, and an import would replace the stock with it; "
                    + "add deliveries with `redlock stock receive --file`"
            )
        }
        do {
            var quantity: Int = try StockCell.number(text, options.decimalMark)
            for column in columns.unsellableColumns where !["", "not stocked"].contains(cells[column]) {
                quantity -= try StockCell.number(cells[column], options.decimalMark)
            }
            return quantity
        } catch {
            // The list of problems is cut short, so the remedy must not depend on it.
            if error.message.hasSuffix(StockCell.decimalMarkRemedy) { remedies.insert(StockCell.decimalMarkRemedy) }
            throw error
        }
    }

    private mutating func add(_ entry: StockQuantity) throws(StockError) {
        guard let index = indices[entry.place] else {
            indices[entry.place] = entries.count
            return entries.append((entry, row, false))
        }
        entries[index].isDuplicated = true
        switch options.duplicates {
        case .refuse:
            problems.append("row \(row): \(entry.sku) at \(entry.location) is in row \(entries[index].row) as well")
            remedies.insert("--duplicates sum, first, last or skip")
        case .sum:
            entries[index].value.quantity = try (entries[index].value.quantity + entry.quantity).validatedQuantity()
        case .last: entries[index].value = entry
        case .first, .skip: break
        }
        addWarning("a duplicate SKU, resolved by the rule \"\(options.duplicates)\"")
    }

    private mutating func reject(_ reason: String) {
        guard !options.skipsInvalidRows else { return skipped.append("row \(row): skipped: \(reason)") }
        problems.append("row \(row): \(reason)")
        remedies.insert("--skip-invalid")
    }

    private mutating func addWarning(_ text: String) { rowsByWarning[text, default: (row, 0)].count += 1 }
}
