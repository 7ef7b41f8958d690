// SPDX-License-Identifier: Apache-2.0

/// Finds a location column that is the sum of the others, whatever its title.
struct TotalColumnDetector {
    /// For each location column, the rows in which it is that sum, less those in which it is another number.
    private var scores: [Int]
    /// Rows without units, or with an invalid number, are no evidence.
    private var rowCount: Int = 0

    init(columnCount: Int) { scores = Array(repeating: 0, count: columnCount) }

    /// The columns that match in most of their filled cells, since pasted totals go out of date.
    ///
    /// One or two rows can add up by coincidence, and two locations can have equal stock, so neither is conclusive.
    var total: (indices: [Int], isConclusive: Bool)? {
        guard let best = scores.max(), best > 0 else { return nil }
        let indices: [Int] = scores.indices.filter { scores[$0] == best }
        return (indices, best == rowCount && rowCount > 2 && indices.count == 1)
    }

    /// - Parameter cells: one for each location column.
    mutating func observe(_ cells: [String]) {
        let units: [Int] = cells.compactMap {
            $0.contains(where: \.isNumber) || StockCell.isError($0) ? try? StockCell.number($0) : 0
        }
        // A total may leave out oversold locations.
        let (sum, positiveSum): (Int, Int) = (units.reduce(0, &+), units.filter { $0 > 0 }.reduce(0, &+))
        guard units.count == cells.count, positiveSum != 0 else { return }
        rowCount += 1
        for (index, value) in units.enumerated() where !cells[index].isEmpty {
            scores[index] += value == sum &- value || value == positiveSum &- value ? 1 : -1
        }
    }
}
