// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The names of the columns of a stock file, and what each usually means.
struct StockHeader {
    private static let places: Set<Substring> = [
        "location", "locations", "warehouses", "fulfillment", "fulfilment", "distribution", "center", "centre", "loc",
        "warehouse", "whse", "wh", "store", "shop", "site", "branch", "depot", "outlet", "facility",
        "plant",
        "lager", "lagerort", "standort", "filiale", "entrepôt", "dépôt", "magasin", "almacén", "magazzino", "magazijn",
    ]
    private static let qualifiers: Set<Substring> = [
        "name", "id", "code", "no", "number", "stock", "inventory", "storage",
    ]
    private static let amounts: Set<Substring> = [
        "quantity", "qty", "stock", "count", "counted", "stocktake", "units", "actual", "physical", "available", "new",
        "current", "on",
        "hand", "not", "editable",
    ]
    private static let attributes: Set<Substring> = [
        "price", "cost", "rrp", "msrp", "value", "weight", "grams", "barcode", "ean", "upc", "gtin", "total", "sum",
        "note", "notes",
        "variant", "incoming", "committed", "unavailable", "reorder", "min", "max", "sold", "qty", "quantity", "count",
        "counted",
    ]

    private static let measures: Set<Substring> = [
        "variant", "reorder", "cost", "price", "preis", "weight", "total", "value",
    ]
    private static let streets: Set<Substring> = [
        "street", "st", "road", "rd", "avenue", "ave", "lane", "drive", "boulevard",
    ]

    let titles: [String]
    /// Includes the columns without a title at the end.
    let width: Int
    /// In lower case, without punctuation and spaces.
    let keys: [String]

    init(_ cells: [String]) {
        titles = Array(cells.prefix((cells.lastIndex { !$0.isEmpty } ?? 0) + 1))
        (keys, width) = (titles.map(Self.key), cells.count)
    }

    static func key(_ title: String) -> String { title.lowercased().filter { $0.isLetter || $0.isNumber } }

    func find(_ wanted: String...) -> [Int] { keys.indices.filter { wanted.contains(keys[$0]) } }

    /// The columns that a user's name for one can mean.
    func find(title: String) -> [Int] {
        let exact: [Int] = titles.indices.filter { titles[$0] == title }
        guard exact.isEmpty else { return exact }
        if let mark = title.lastIndex(of: "#"), let number = Int(title[mark...].dropFirst()), number > 0 {
            return Array(find(title: String(title[..<mark])).dropFirst(number - 1).prefix(1))
        }
        return find(Self.key(title))
    }

    func quoted(_ columns: some Collection<Int>, separator: String = ", ") -> String {
        (columns.prefix(30).map { "\"\(titles[$0].printable(limit: 60))\(ordinal(of: $0))\"" }
            + (columns.count > 30 ? ["…"] : []))
            .joined(separator: separator)
    }

    /// The suffix that selects one of several columns with the same title.
    private func ordinal(of column: Int) -> String {
        let number: Int = titles[...column].count { $0 == titles[column] }
        return number > 1 && !titles[column].isEmpty ? "#\(number)" : ""
    }

    var isShopify: Bool {
        !find("handle", "urlhandle", "variantsku", "variantinventoryqty", "inventorytracker", "onhandcurrent").isEmpty
    }

    var isWooCommerce: Bool { !find("instock", "productvariation", "posttype").isEmpty }

    private func words(_ column: Int) -> [Substring] { titles[column].lowercased().split { !$0.isLetter } }

    var possibleLocations: [Int] {
        let names: Set<String> = Set(
            Self.places.flatMap { place in (Self.qualifiers + [""]).map { String(place + $0) } } + ["sourcecode"]
        )
        return keys.indices.filter { column in
            let rest: [Substring] = words(column).filter { !Self.qualifiers.contains($0) }
            return names.contains(keys[column]) || !rest.isEmpty && rest.allSatisfy(Self.places.contains)
        }
    }

    var possibleQuantities: [Int] {
        keys.indices.filter {
            !words($0).isEmpty && !["new", "in", "instock"].contains(keys[$0])
                && words($0).allSatisfy { $0 == "in" || Self.amounts.contains($0) }
        }
    }

    /// The columns after the fixed ones of Shopify's inventory export, which has one for each location unless it lists all states.
    var trailingColumns: Range<Int> {
        guard !find("handle").isEmpty, !find("sku").isEmpty, !find("hscode", "coo", "option3value").isEmpty,
            find("location").isEmpty,
            let last = find("sku", "hscode", "coo", "option3value").last
        else { return 0..<0 }
        return last + 1..<titles.count
    }

    func isAttribute(_ column: Int) -> Bool {
        // Shopify names the first location after its address, such as "12 Price Street".
        if keys[column].first?.isNumber == true, Self.streets.contains(words(column).last ?? "") { return false }
        return ["", "bin", "diff", "difference", "actual"].contains(keys[column])
            || ["price", "preis", "prix", "precio", "cost"].contains(where: keys[column].hasSuffix)
            || Self.attributes.contains(words(column).last ?? "")
            || words(column).contains(
                where: Self.measures.contains
            )
            || words(column).last == "editable"
            || StockCell.mentionsTotal(titles[column])
    }
}
