// SPDX-License-Identifier: Apache-2.0

import Redlock

extension Inventory {
    /// Refuses a file that would count the same units both at the default location and at a named one.
    ///
    /// - Returns: a warning, if both locations may be intended.
    @discardableResult
    package func validateDefaultLocation(of file: StockCSV, key: String?) async throws -> [String] {
        do {
            return try await validateDefaultLocation(of: file)
        } catch let error as StockError where error.code == .invalidArgument {
            // An import that has begun must be able to finish.
            guard let key, try await wasApplied("\(key)/0") else { throw error }
            return [error.message]
        }
    }

    private func validateDefaultLocation(of file: StockCSV) async throws -> [String] {
        let skus: Set<Name> = Set(file.quantities.map(\.place.article))
        var defaultUnits: [Name: Int] = [:]
        var others: [(place: StockPlace, units: Int)] = []
        try await forEachPageOfLevels { levels in
            for level in levels where skus.contains(level.article) {
                if level.location == StockCSV.defaultLocation {
                    defaultUnits[level.article] = level.onHand
                } else {
                    others.append((level.place, level.onHand))
                }
            }
        }
        guard file.usesDefaultLocation else {
            let stockedElsewhere: Set<Name> = Set(others.filter { $0.units > 0 }.map(\.place.article))
            return try file.validateNamedLocations(defaultUnits: defaultUnits, stockedElsewhere: stockedElsewhere)
        }
        func problem(_ other: StockPlace) -> String {
            "the file names no location, and \(other.sku) has a level at \(other.location)"
        }
        for (place, units) in others where defaultUnits[place.article].map({ $0 == 0 && units > 0 }) ?? true {
            throw StockError.invalid("\(problem(place)): pass --at LOCATION or --location-column NAME")
        }
        return others.filter { $0.units > 0 || defaultUnits[$0.place.article] == 0 }.prefix(1).map {
            "imported at \(StockCSV.defaultLocation), although \(problem($0.place)); --at \(StockCSV.defaultLocation) confirms that"
        }
    }
}

extension StockCSV {
    fileprivate func validateNamedLocations(defaultUnits: [Name: Int], stockedElsewhere: Set<Name>) throws(StockError)
        -> [String]
    {
        let replaced: Set<Name> = Set(quantities.filter { $0.location == Self.defaultLocation }.map(\.place.article))
        let kept: [Name: Int] = defaultUnits.filter { $1 > 0 && !replaced.contains($0) }
        guard let first = quantities.first(where: { kept[$0.place.article] != nil }) else { return [] }
        let skus: String = kept.count > 1 ? "\(first.sku) and \(kept.count - 1) more have" : "\(first.sku) has"
        let problem: String =
            "\(skus) units at \(Self.defaultLocation), which this file does not replace: "
            + "if it lists the same units, import a quantity of 0 with --at \(Self.defaultLocation)"
        guard let locationConfirmation, !stockedElsewhere.isSuperset(of: kept.keys) else { return [problem] }
        throw .invalid("\(problem) first; otherwise \(locationConfirmation)")
    }
}
