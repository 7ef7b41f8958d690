// SPDX-License-Identifier: Apache-2.0

/// The SKUs and locations of a file that the store does not have.
///
/// They must be declared, because a total, a typing error or a name that a spreadsheet has changed looks like a new one.
struct NewNames {
    private var skus: Set<Name>
    private let locations: Set<Name>
    private var knownLocations: Set<Name> = []

    init(_ places: some Collection<StockPlace>) {
        skus = Set(places.lazy.map(\.skuName))
        locations = places.reduce(into: []) { $0.insert($1.locationName) }
    }

    mutating func remove(namesOf level: StockLevel) {
        skus.remove(level.skuName)
        knownLocations.insert(level.place.locationName)
    }

    /// Returns the messages about undeclared names; an empty store takes any SKUs at one location.
    func problems(newLocations: [String], allowsNewSKUs: Bool) -> [String] {
        var problems: [String] = []
        let unknown: [String] = locations.subtracting(knownLocations).sorted().map(\.text)
        let options: [String] = unknown.filter { !newLocations.contains($0) }.map {
            "--new-location '\($0.replacing("'", with: #"'\''"#))'"
        }
        if !options.isEmpty, !knownLocations.isEmpty || unknown.count > 1 {
            let known: String = knownLocations.sorted().map(\.text).truncatedForDisplay.joined(separator: ", ")
            problems.append("the store has \(known.isEmpty ? "no locations yet" : "only the locations " + known)")
            problems.append(
                "delete totals, and declare the real locations: " + options.truncatedForDisplay.joined(separator: " ")
            )
        }
        if !skus.isEmpty, !knownLocations.isEmpty, !allowsNewSKUs {
            let list: String = skus.sorted().map(\.quoted).truncatedForDisplay.joined(separator: ", ")
            problems.append("the store does not have the SKUs \(list)")
            problems.append("delete totals and correct these SKUs, or pass --new-skus if they are new articles")
        }
        return problems
    }
}

extension Name {
    /// The name in quotes, with escapes for the characters that cannot be seen.
    fileprivate var quoted: String {
        let characters: [String] = text.unicodeScalars.map { scalar in
            let isHidden: Bool =
                scalar.properties.isDefaultIgnorableCodePoint || scalar.properties.isWhitespace && scalar != " "
            return isHidden ? scalar.escaped(asASCII: true) : String(scalar)
        }
        return "\"\(characters.joined())\""
    }
}

extension Inventory {
    /// Returns the messages about the names among some entries that are new to the store and not declared.
    package func undeclaredNames(in entries: [StockQuantity], newLocations: [String], allowsNewSKUs: Bool)
        async throws -> [String]
    {
        var names: NewNames = NewNames(entries.lazy.map(\.place))
        try await forEachPageOfLevels { for level in $0 { names.remove(namesOf: level) } }
        return names.problems(newLocations: newLocations, allowsNewSKUs: allowsNewSKUs)
    }
}
