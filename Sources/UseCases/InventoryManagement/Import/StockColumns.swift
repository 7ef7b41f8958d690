// SPDX-License-Identifier: Apache-2.0

/// Which columns of a stock file are read.
struct StockColumns {
    /// Where one quantity of a row is.
    struct Source {
        /// The first of these cells that is not empty counts.
        let columns: [Int]
        /// Nil if the row or the caller names it.
        var location: String?
    }

    static let perLocationAdvice: String = "import each location with --quantity-column NAME --at LOCATION"

    let header: StockHeader
    let sku: Int
    let tracker: Int?
    let isShopify: Bool
    /// Whether a shop wrote it, so that untracked products and negative quantities are normal.
    let isShopExport: Bool
    private(set) var location: Int?
    private(set) var sources: [Source] = []
    /// Units that are on hand, but sold or set aside; they are subtracted.
    private(set) var unsellable: [Int] = []
    /// The same beside a quantity that may or may not include them.
    private(set) var unsubtracted: [Int] = []
    /// Unused columns that make the file ambiguous if their cells contradict the used ones.
    private(set) var rivalQuantities: [Int] = []
    private(set) var rivalLocations: [Int] = []
    /// Unused columns in the position of Shopify's locations; their quantities would be lost.
    private(set) var unreadPlaces: [Int] = []

    /// Nil if the row has no column of SKUs.
    init?(_ header: StockHeader, _ options: StockCSV.Options) throws(StockError) {
        let skus: [Int] = options.skuColumn.map(header.find(title:)) ?? header.find("sku", "variantsku")
        guard let first = skus.first else { return nil }
        (self.header, sku, isShopify) = (header, first, header.isShopify)
        isShopExport = isShopify || header.isWooCommerce
        tracker =
            header.find("variantinventorytracker", "inventorytracker").first
            ?? (header.isWooCommerce ? header.find("managestock").first : nil)
        _ = try only(skus, for: "sku")
        if let title = options.locationColumn, title != "none" {
            location = try only(header.find(title: title), for: "location")
        } else if options.locationColumn == nil, !header.find("location").isEmpty {
            location = try only(header.find("location"), for: "location")
        }
        try chooseQuantities(options)
        let used: [Int] = [sku] + sources.flatMap(\.columns) + (location.map { [$0] } ?? [])
        guard Set(used).count == used.count else {
            throw .invalid("the SKU, the quantity and the location need different columns")
        }
        rivalQuantities.removeAll(where: Set(used).contains)
        if options.locationColumn == nil, sources[0].location == nil {
            rivalLocations = header.possibleLocations.filter {
                !used.contains($0) && !header.trailingColumns.contains($0)
            }
            // An ID or a name beside the location says the same.
            if location != nil {
                rivalLocations.removeAll(where: header.find("locationid", "locationname", "locationcode").contains)
            }
        }
    }

    private mutating func chooseQuantities(_ options: StockCSV.Options) throws(StockError) {
        let plain: [Int] = header.find(
            "quantity",
            "qty",
            "stock",
            "onhand",
            "onhandcurrent",
            "variantinventoryqty",
            "inventoryquantity"
        )
        let (new, available): ([Int], [Int]) = (
            header.find("onhandnew"), header.find("available", "availablenoteditable")
        )
        let trailing: [Int] = location == nil ? Array(header.trailingColumns) : []
        let places: [Int] = trailing.filter { !header.isAttribute($0) && !(plain + new + available).contains($0) }
        let promised: [Int] = header.find("committed", "committednoteditable", "unavailable", "unavailablenoteditable")
        if let title = options.quantityColumn {
            let column: Int = try only(header.find(title: title), for: "quantity")
            if options.location == nil, trailing.count > 1, trailing.contains(column), !places.contains(column) {
                throw .invalid(
                    "the column \(header.quoted([column])) may be one of several locations: pass --at LOCATION"
                )
            }
            sources = [
                Source(
                    columns: [column],
                    location: options.location == nil && places.contains(column) ? header.titles[column] : nil
                )
            ]
            if !available.contains(column) { unsubtracted = promised }
        } else if !places.isEmpty, places == trailing {
            sources = places.map { Source(columns: [$0], location: header.titles[$0]) }
        } else if !trailing.isEmpty, (plain + new + available).isEmpty {
            throw .invalid(
                "\(header.quoted(trailing.filter(header.isAttribute))) may not be a location: \(Self.perLocationAdvice)"
            )
        } else {
            let main: Int = try only([plain, new, available].first { !$0.isEmpty } ?? [], for: "quantity")
            sources = [Source(columns: new.filter { $0 != main } + [main])]
            if header.find("onhand", "onhandcurrent", "onhandnew").contains(main) {
                unsellable = promised
            } else if !available.contains(main) {
                unsubtracted = promised
            }
            // With all states, Shopify ignores the available units, which are out of date after an edit.
            rivalQuantities = header.possibleQuantities.filter {
                !isShopify || unsellable.count < 2 || !available.contains($0)
            }
            if !header.find("hscode", "coo").isEmpty {
                unreadPlaces = header.find("stock") == [main] ? trailing.filter { $0 != main } : places
            }
        }
    }

    private func only(_ columns: [Int], for role: String) throws(StockError) -> Int {
        guard columns.count != 1 else { return columns[0] }
        guard columns.isEmpty else { throw ambiguity(columns, for: role) }
        let hint: String =
            role == "quantity" && tracker != nil
            ? "; with several locations, Shopify has the quantities in its inventory export"
            : role == "quantity" && location == nil ? ", and --at if it is the column of one location" : ""
        throw .invalid(
            "no \(role) column is among \(header.quoted(header.titles.indices)): pass --\(role)-column NAME\(hint)"
        )
    }

    func ambiguity(_ columns: [Int], for role: String) -> StockError {
        let isRepeated: Bool = Set(columns.map { header.titles[$0] }).count < columns.count
        return .invalid(
            "the \(role) can be \(header.quoted(columns, separator: " or ")): pass --\(role)-column NAME"
                + (isRepeated ? "#1 for the first of that name" : "")
        )
    }

    private var ignored: [Int] {
        header.titles.indices.filter { $0 != sku && $0 != location && !(sources[0].columns + unsellable).contains($0) }
    }

    var hasLocations: Bool { location != nil || sources[0].location != nil }

    func summary(fixedLocation: String) -> String {
        let start: String = "SKU from \(header.quoted([sku])), "
        guard sources[0].location == nil else {
            return start + "quantities at the locations \(header.quoted(sources.flatMap(\.columns)))"
        }
        return start + "quantity from \(header.quoted(sources[0].columns, separator: " or else "))"
            + (unsellable.isEmpty ? "" : " less \(header.quoted(unsellable, separator: " and "))")
            + ", location \(location.map { "from \(header.quoted([$0]))" } ?? fixedLocation)"
            + (isShopExport || ignored.isEmpty ? "" : "; ignored: \(header.quoted(ignored))")
    }
}
