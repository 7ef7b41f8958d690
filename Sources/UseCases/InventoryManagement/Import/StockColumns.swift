// SPDX-License-Identifier: Apache-2.0

/// The mapping from the columns of a stock file to the fields of an import.
struct StockColumns {
    /// The columns that supply one quantity of a row.
    struct Source {
        /// The candidate columns; the first non-empty cell is used.
        var columns: [Int]
        /// The location that the column's title names, or `nil` if the row or the caller supplies it.
        var location: String?
    }

    let header: StockHeader
    let format: StockFormat
    let sku: Int
    let location: Int?
    let trackingColumn: Int?
    /// The column of an export that has the version of each level.
    let version: Int?
    /// The minimum number of cells in a row.
    ///
    /// WooCommerce appends attribute columns as it finds them, without padding its earlier rows.
    private(set) var minimumCellCount: Int = 0
    private(set) var sources: [Source]
    /// The columns of units that are on hand but sold or set aside, which are subtracted from the quantity.
    private(set) var unsellableColumns: [Int] = []
    /// The columns that can mark a row as not for sale, each with the values that mean so.
    private(set) var notForSaleColumns: [(column: Int, values: Set<String>)] = []

    /// The columns that the user must name; the file is read with a guess, only to find its other problems.
    private(set) var problems: [String] = []

    /// Detects the columns from a candidate header row, or returns `nil` if it has no SKU column.
    init?(_ header: StockHeader, _ options: StockCSV.Options) {
        let skus = options.skuColumn.map(header.find(title:)) ?? header.find("sku", "variantsku")
        guard let sku = skus.first else { return nil }
        self.header = header
        self.sku = sku
        // What a shop records about its sales, such as a product's status, does not change what was delivered.
        format = options.isDelivery ? .plain : StockFormat(header)
        let trackers = header.find("variantinventorytracker", "inventorytracker")
        trackingColumn =
            options.isDelivery ? nil : (format == .wooCommerce ? header.find("managestock") : trackers).first
        version = header.find("stockversion").first
        let places = options.locationColumn.map(header.find(title:)) ?? header.find("location", "sourcecode")
        let hasPlaces = options.locationColumn.map { $0 != "none" } ?? !places.isEmpty
        location = hasPlaces ? places.first : nil

        var quantities = options.quantityColumn.map(header.find(title:)) ?? format.quantityColumns(in: header)
        if options.quantityColumn == nil { quantities.removeAll { [version] in $0 == version } }
        let isByLocation: Bool =
            format == .shopifyLocations && !quantities.isEmpty
            && (options.quantityColumn == nil || options.location == nil)
        sources =
            isByLocation
            ? quantities.map { Source(columns: [$0], location: header.titles[$0]) }
            : [Source(columns: Array(quantities.prefix(1)))]
        problems = [
            header.problem(with: skus, for: "sku"), hasPlaces ? header.problem(with: places, for: "location") : nil,
            isByLocation ? nil : header.problem(with: quantities, for: "quantity"),
        ].compactMap(\.self)
        if format == .shopifyStates, options.quantityColumn == nil, quantities.count == 1,
            header.keys[quantities[0]].hasPrefix("onhand")
        {
            sources[0].columns = header.find("onhandnew").filter { $0 != quantities[0] } + quantities
            unsellableColumns = header.find(
                "committed",
                "committednoteditable",
                "unavailable",
                "unavailablenoteditable"
            )
        }
        if Set(usedColumns).count != usedColumns.count {
            problems.append("the SKU, the quantity and the location need different columns")
        }
        notForSaleColumns = header.keys.indices.filter { !options.isDelivery && !usedColumns.contains($0) }.compactMap {
            column in
            format.notForSaleValues[header.keys[column]].map { (column, $0) }
        }
        let added = header.titles.firstIndex { format == .wooCommerce && $0.contains(/^(Attribute|Download) 1|^Meta:/) }
        minimumCellCount = max(
            added ?? header.titles.count,
            (usedColumns + notForSaleColumns.map(\.column) + [trackingColumn ?? 0]).reduce(0, max) + 1
        )
    }

    private var usedColumns: [Int] {
        [sku] + sources.flatMap(\.columns) + unsellableColumns + [location, version].compactMap(\.self)
    }

    var hasLocations: Bool { location != nil || sources[0].location != nil }

    func summary(fixedLocation: String) -> String {
        let start = (format == .plain ? "" : "\(format.rawValue): ") + "SKU from \(header.quoted([sku])), "
        guard sources[0].location == nil else {
            return start + "quantities at \(header.quoted(sources.flatMap(\.columns)))"
        }
        let ignored = header.titles.indices.filter {
            format == .plain && !(usedColumns + notForSaleColumns.map(\.column)).contains($0)
                && !header.titles[$0].isEmpty
        }
        return start + "quantity from \(header.quoted(sources[0].columns, separator: " or else "))"
            + (unsellableColumns.isEmpty ? "" : " less \(header.quoted(unsellableColumns, separator: " and "))")
            + ", location \(location.map { "from \(header.quoted([$0]))" } ?? fixedLocation)"
            + (ignored.isEmpty ? "" : "; ignored: \(header.quoted(ignored))")
    }
}
