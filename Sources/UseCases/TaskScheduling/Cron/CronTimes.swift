// SPDX-License-Identifier: Apache-2.0

/// The times that an expression matches: for each part of a time, the numbers that it may have.
///
/// A search jumps from one matching number to the next, and takes all days of a month at once. It never tries minutes or
/// days one by one.
struct CronTimes: Hashable, Sendable {
    var seconds = SmallSet()
    var minutes = SmallSet()
    var hours = SmallSet()
    var days = CronDays()
    var months = SmallSet()
    var years = CronYears()

    func matches(_ time: LocalDateTime) -> Bool {
        seconds.contains(time.second) && minutes.contains(time.minute) && hours.contains(time.hour)
            && matchesDate(of: time)
    }

    private func matchesDate(of time: LocalDateTime) -> Bool {
        matchingDays(ofMonth: time.month, year: time.year).contains(time.day)
    }

    /// The days of a month that match; none if the month or the year does not.
    func matchingDays(ofMonth month: Int, year: Int) -> SmallSet {
        guard years.contains(year), months.contains(month) else { return SmallSet() }
        return days.days(ofMonth: month, year: year)
    }

    // MARK: Forwards

    func next(after time: LocalDateTime) -> LocalDateTime? {
        if let clock = clock(after: time), matchesDate(of: time) {
            return LocalDateTime(date: (time.year, time.month, time.day), clock: clock)
        }
        guard let date = date(after: time) else { return nil }
        return LocalDateTime(date: date, clock: (hours.first, minutes.first, seconds.first))
    }

    /// The next time on the same day.
    private func clock(after time: LocalDateTime) -> Clock? {
        if hours.contains(time.hour) {
            if minutes.contains(time.minute), let second = seconds.first(from: time.second + 1) {
                return (time.hour, time.minute, second)
            }
            if let minute = minutes.first(from: time.minute + 1) { return (time.hour, minute, seconds.first) }
        }
        return hours.first(from: time.hour + 1).map { ($0, minutes.first, seconds.first) }
    }

    private func date(after time: LocalDateTime) -> Date? {
        var firstDay = time.day + 1
        var month = month(from: (time.year, time.month))
        while let (year, number) = month {
            if (year, number) != (time.year, time.month) { firstDay = 1 }
            if let day = days.days(ofMonth: number, year: year).first(from: firstDay) { return (year, number, day) }
            month = self.month(from: (year, number + 1))
        }
        return nil
    }

    /// The month itself if it matches, or the next matching one; month 13 is the first month of the next year.
    private func month(from month: Month) -> Month? {
        guard let year = years.first(from: month.year) else { return nil }
        if year > month.year { return (year, months.first) }
        if let number = months.first(from: month.number) { return (year, number) }
        return years.first(from: year + 1).map { ($0, months.first) }
    }

    // MARK: Backwards

    func previous(before time: LocalDateTime) -> LocalDateTime? {
        if let clock = clock(before: time), matchesDate(of: time) {
            return LocalDateTime(date: (time.year, time.month, time.day), clock: clock)
        }
        guard let date = date(before: time) else { return nil }
        return LocalDateTime(date: date, clock: (hours.last, minutes.last, seconds.last))
    }

    /// The last time before, on the same day.
    private func clock(before time: LocalDateTime) -> Clock? {
        if hours.contains(time.hour) {
            if minutes.contains(time.minute), let second = seconds.last(below: time.second) {
                return (time.hour, time.minute, second)
            }
            if let minute = minutes.last(below: time.minute) { return (time.hour, minute, seconds.last) }
        }
        return hours.last(below: time.hour).map { ($0, minutes.last, seconds.last) }
    }

    private func date(before time: LocalDateTime) -> Date? {
        var limit = time.day
        var month = month(upTo: (time.year, time.month))
        while let (year, number) = month {
            if (year, number) != (time.year, time.month) { limit = 32 }
            if let day = days.days(ofMonth: number, year: year).last(below: limit) { return (year, number, day) }
            month = self.month(upTo: (year, number - 1))
        }
        return nil
    }

    /// The month itself if it matches, or the last matching one before; month 0 is the last month of the year before.
    private func month(upTo month: Month) -> Month? {
        guard let year = years.last(upTo: month.year) else { return nil }
        if year < month.year { return (year, months.last) }
        if let number = months.last(below: month.number + 1) { return (year, number) }
        return years.last(upTo: year - 1).map { ($0, months.last) }
    }

    private typealias Clock = (hour: Int, minute: Int, second: Int)
    private typealias Date = (year: Int, month: Int, day: Int)
    private typealias Month = (year: Int, number: Int)
}

extension LocalDateTime {
    fileprivate init?(date: (year: Int, month: Int, day: Int), clock: (hour: Int, minute: Int, second: Int)) {
        self.init(
            year: date.year,
            month: date.month,
            day: date.day,
            hour: clock.hour,
            minute: clock.minute,
            second: clock.second
        )
    }
}

/// The years that an expression matches.
struct CronYears: Hashable, Sendable {
    /// Where searches end, so that a search for a rare date ends.
    static let all = 1...2200

    /// In ascending order; nil if the expression names none, and matches in all of them.
    private(set) var named: [Int]?

    mutating func insert(_ years: [Int]) { named = Set((named ?? []) + years).sorted() }

    func contains(_ year: Int) -> Bool { named?.contains(year) ?? Self.all.contains(year) }

    func first(from minimum: Int) -> Int? {
        guard let named else { return minimum <= Self.all.upperBound ? minimum : nil }
        return named.first { $0 >= minimum }
    }

    func last(upTo maximum: Int) -> Int? {
        guard let named else { return maximum < 1 ? nil : Swift.min(maximum, Self.all.upperBound) }
        return named.last { $0 <= maximum }
    }
}
