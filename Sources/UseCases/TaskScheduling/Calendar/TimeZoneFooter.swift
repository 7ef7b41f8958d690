// SPDX-License-Identifier: Apache-2.0

/// The rule at the end of a file of the time zone database, for all years after its last transition.
///
/// `CET-1CEST,M3.5.0,M10.5.0/3` says: the standard time CET is one hour east of UTC; the daylight saving time CEST begins
/// on the last Sunday (0) of March at 2:00, and ends on the last Sunday of October at 3:00. The format is that of the
/// variable `TZ` in POSIX, where hours may also be negative or beyond 24 (RFC 9636, section 3.3.1).
struct TimeZoneFooter {
    /// Seconds east of UTC.
    let standardOffset: Int

    /// Nil where clocks do not change.
    let daylightSaving: DaylightSaving?

    struct DaylightSaving {
        /// Seconds east of UTC; some regions have winter time instead, which is less than standard time.
        let offset: Int
        let begin: YearlyTime
        let end: YearlyTime
    }

    /// A time that comes once a year, on the clocks that are about to change.
    struct YearlyTime {
        let day: YearlyDay
        let seconds: Int
    }

    enum YearlyDay {
        /// `J60` is 1 March in all years.
        case withoutLeapDay(Int)
        /// `59` is 29 February in leap years, else 1 March.
        case withLeapDay(Int)
        /// `M10.5.0`: the fifth Sunday of October, or the last one if there are only four.
        case weekday(month: Int, week: Int, weekday: Int)
    }

    /// The changes that the rule has in a year, earlier first.
    func changes(inYear year: Int) -> [OffsetPeriod] {
        guard let daylightSaving else { return [] }
        let begin = OffsetPeriod(
            start: daylightSaving.begin.instant(inYear: year, offset: standardOffset),
            offset: daylightSaving.offset
        )
        let end = OffsetPeriod(
            start: daylightSaving.end.instant(inYear: year, offset: daylightSaving.offset),
            offset: standardOffset
        )
        return begin.start < end.start ? [begin, end] : [end, begin]
    }
}

extension TimeZoneFooter.YearlyTime {
    fileprivate func instant(inYear year: Int, offset: Int) -> Int64 {
        Int64(day.daySince1970(inYear: year) * 86_400 + seconds - offset)
    }
}

extension TimeZoneFooter.YearlyDay {
    fileprivate func daySince1970(inYear year: Int) -> Int {
        switch self {
        case .withoutLeapDay(let day):
            let hasPassedLeapDay = day > 59 && LocalDateTime.daysInMonth(2, of: year) == 29
            return LocalDateTime.daySince1970(year: year, month: 1, day: hasPassedLeapDay ? day + 1 : day)
        case .withLeapDay(let day):
            return LocalDateTime.daySince1970(year: year, month: 1, day: day + 1)
        case .weekday(let month, let week, let weekday):
            let firstOfMonth = LocalDateTime.daySince1970(year: year, month: month, day: 1)
            let daysToFirst = (weekday - LocalDateTime.weekday(ofDaySince1970: firstOfMonth) + 7) % 7
            let days = daysToFirst + (week - 1) * 7
            return firstOfMonth + (days < LocalDateTime.daysInMonth(month, of: year) ? days : days - 7)
        }
    }
}

// MARK: - Reading the text

extension TimeZoneFooter {
    init(_ text: Substring) throws(TimeZoneFile.Defect) {
        let parts: [Substring] = text.split(separator: ",", omittingEmptySubsequences: false)
        guard let zones = parts[0].wholeMatch(of: /(?:[A-Za-z]+|<.*?>)([-+:\d]+)(?:([A-Za-z]+|<.*?>)([-+:\d]+)?)?/),
            parts.count == (zones.2 == nil ? 1 : 3)
        else { throw .damaged }
        standardOffset = -(try Self.seconds(zones.1, hours: 24))
        let offset: Int = if let west = zones.3 { -(try Self.seconds(west, hours: 24)) } else { standardOffset + 3600 }
        daylightSaving =
            zones.2 == nil
            ? nil : DaylightSaving(offset: offset, begin: try Self.time(parts[1]), end: try Self.time(parts[2]))
    }

    /// Reads `2`, `-1` or `3:45:30`.
    private static func seconds(_ text: Substring, hours limit: Int) throws(TimeZoneFile.Defect) -> Int {
        guard let time = text.wholeMatch(of: /([-+]?)(\d+)(?::([0-5]\d)(?::([0-5]\d))?)?/), let hours = Int(time.2),
            hours <= limit
        else { throw .damaged }
        return (time.1 == "-" ? -1 : 1) * [time.3, time.4].reduce(hours) { $0 * 60 + (Int($1 ?? "") ?? 0) }
    }

    /// Reads a day, and the time if it is not 2:00: `M3.5.0/-1`.
    private static func time(_ text: Substring) throws(TimeZoneFile.Defect) -> YearlyTime {
        let parts: [Substring] = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let numbers: [Int] = parts[0].dropFirst().split(separator: ".").map { Int($0) ?? -1 }
        let day: YearlyDay =
            switch (parts[0].first, numbers.count) {
            case ("J", 1) where 1...365 ~= numbers[0]: .withoutLeapDay(numbers[0])
            case ("M", 3) where zip([1...12, 1...5, 0...6], numbers).allSatisfy({ $0.contains($1) }):
                .weekday(month: numbers[0], week: numbers[1], weekday: numbers[2])
            default: if let day = Int(parts[0]), 0...365 ~= day { .withLeapDay(day) } else { throw .damaged }
            }
        return YearlyTime(day: day, seconds: try seconds(parts.count > 1 ? parts[1] : "2", hours: 167))
    }
}
