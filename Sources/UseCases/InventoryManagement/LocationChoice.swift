// SPDX-License-Identifier: Apache-2.0

/// From which locations a buyer gets the units, where there are several.
///
/// It chooses among levels that nothing else can change at that moment, so that what it sees is there.
public struct LocationChoice: Sendable {
    /// The locations to use, the preferred one first.
    let order: @Sendable (_ lines: [StockLine], _ levels: [StockLevel]) -> [String]

    /// One location if it has everything; or else those with most units first.
    public static let fewestParcels = LocationChoice { lines, levels in
        let locations = Set(levels.map { Name($0.location) }).sorted()
        func units(at location: Name) -> Int {
            let there = levels.filter { Name($0.location) == location }
            return lines.reduce(0) { sum, line in
                sum + min(line.quantity, there.first { $0.article == line.article }?.available ?? 0)
            }
        }
        // Sorting keeps the order of those that have as much.
        return locations.map { ($0.text, units(at: $0)) }.sorted { $0.1 > $1.1 }.map(\.0)
    }

    /// These locations alone, the first one first.
    public static func inOrder(_ locations: [String]) -> LocationChoice {
        LocationChoice { _, _ in locations }
    }

    /// A choice of your own.
    ///
    /// - Parameter order: is given the sum of the lines for each article, and all levels of these articles, and returns the locations
    ///   to use, the preferred one first. It runs while other buyers wait: it only computes.
    public static func custom(
        _ order: @escaping @Sendable (_ lines: [StockLine], _ levels: [StockLevel]) -> [String]
    ) -> LocationChoice {
        LocationChoice(order: order)
    }

    private init(order: @escaping @Sendable (_ lines: [StockLine], _ levels: [StockLevel]) -> [String]) {
        self.order = order
    }
}
