// SPDX-License-Identifier: Apache-2.0

extension [String] {
    /// `a`, `a and b`, or `a, b and c`.
    var joinedByAnd: String { joined(lastBy: "and") }

    /// `a`, `a or b`, or `a, b or c`.
    var joinedByOr: String { joined(lastBy: "or") }

    private func joined(lastBy word: String) -> String {
        guard count > 1 else { return first ?? "" }
        return dropLast().joined(separator: ", ") + " \(word) " + self[count - 1]
    }
}

extension [Int] {
    /// The distance from each number to the next, if it is the same for all of three numbers or more.
    var commonDistance: Int? {
        guard count > 2 else { return nil }
        let distance = self[1] - self[0]
        return rows(by: distance).count == 1 ? distance : nil
    }

    /// Ascending numbers, parted where the distance to the next one is another.
    func rows(by distance: Int) -> [[Int]] {
        var rows: [[Int]] = []
        for number in self {
            if let last = rows.last?.last, number - last == distance {
                rows[rows.count - 1].append(number)
            } else {
                rows.append([number])
            }
        }
        return rows
    }

    /// A text for each number; three or more that follow on each other become `1 to 5`.
    func withRanges(_ text: (Int) -> String) -> [String] {
        rows(by: 1).flatMap { row in
            row.count > 2 ? ["\(text(row[0])) to \(text(row[row.count - 1]))"] : row.map(text)
        }
    }
}

extension Int {
    /// `1st`, `2nd`, `3rd` or `4th`.
    var ordinal: String {
        let ending =
            switch (self % 10, self % 100) {
            case (1, let rest) where rest != 11: "st"
            case (2, let rest) where rest != 12: "nd"
            case (3, let rest) where rest != 13: "rd"
            default: "th"
            }
        return "\(self)\(ending)"
    }
}

extension SmallSet {
    /// The first and the last number, if they are one range of three or more; it may run over the end, as `FRI-MON` does.
    func range(in cycle: ClosedRange<Int>) -> (first: Int, last: Int)? {
        let lasts = filter { !contains($0 == cycle.upperBound ? cycle.lowerBound : $0 + 1) }
        let firsts = filter { !contains($0 == cycle.lowerBound ? cycle.upperBound : $0 - 1) }
        guard firsts.count == 1, lasts.count == 1, count > 2 else { return nil }
        return (firsts[0], lasts[0])
    }

    /// Whether two numbers follow on each other, or the first one of the cycle on the last.
    func hasNeighbours(in cycle: ClosedRange<Int>) -> Bool {
        contains { contains($0 == cycle.upperBound ? cycle.lowerBound : $0 + 1) }
    }
}

extension LocalDateTime {
    /// The date: `2026-03-29`.
    package var dateText: String { String(description.prefix(10)) }

    /// The time of day: `02:30`, or `02:30:15` within a minute.
    package var clockText: String {
        let clock = description.dropFirst(11)
        return String(second == 0 ? clock.dropLast(3) : clock)
    }

    /// The day of the week: `Sunday`.
    package var weekdayName: String { Self.weekdayName(weekday) }

    /// - Parameter weekday: from 0 for Sunday.
    static func weekdayName(_ weekday: Int) -> String { name(weekday, in: .dayOfWeek) }

    /// - Parameter month: from 1.
    static func monthName(_ month: Int) -> String { name(month - 1, in: .month) }

    private static func name(_ index: Int, in field: CronField) -> String {
        let name = CronParser.names(in: field)[index]
        return name.prefix(1).uppercased() + name.dropFirst()
    }
}
