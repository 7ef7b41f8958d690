// SPDX-License-Identifier: Apache-2.0

/// What is measured of a stock in every round, and what came of it.
struct StockRow: MeasuredRow {
    enum Workload: String, CaseIterable {
        /// Buyers want one of a thousand articles each.
        case spread
        /// All buyers of four processes want the same article.
        case popular
        /// Buyers of one process, whose stock is in a file.
        case file
    }

    enum Subject: String {
        /// The limit: one statement that takes a unit if it is there, sent by pgbench, without an order.
        case conditionalUpdate = "UPDATE ... WHERE units >= 1"
        /// What shops often do: the row is locked, looked at and changed, and an order is written.
        case rowLock = "SELECT FOR UPDATE, UPDATE, INSERT"
        case reserve
    }

    let workload: Workload
    let subject: Subject
    /// How many buyers there are at a time.
    let buyers: Int
    var rounds: [StockMeasurement] = []
    let obstacle: String? = nil

    var title: String { "\(subject.rawValue), \(buyers) \(buyers == 1 ? "buyer" : "buyers") at a time" }

    func median(_ value: (StockMeasurement) -> Double?) -> Double? { rounds.compactMap(value).median }

    /// The median of the ratios of each round to another row.
    func ratio(to other: StockRow, _ value: (StockMeasurement) -> Double?) -> Double? {
        zip(rounds, other.rounds).compactMap { own, other in
            guard let own = value(own), let other = value(other), other > 0 else { return nil }
            return own / other
        }.median
    }
}

/// What was measured of a stock in one round.
struct StockMeasurement: Sendable {
    let seconds: Double
    /// How many units buyers were promised.
    let sales: Int
    /// How long a buyer waited; nil where that was not measured.
    var latency: Latency?
    /// How often the database ended a transaction because two waited for each other.
    var deadlocks = 0

    var salesPerSecond: Double { Double(sales) / seconds }
}
