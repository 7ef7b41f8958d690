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
    /// Nil if the text is no such rule.
    init?(_ text: ArraySlice<UInt8>) {
        var text = FooterText(rest: text)
        guard text.skipAbbreviation(), let west = text.time(hours: 0...24) else { return nil }
        standardOffset = -west
        if text.rest.isEmpty {
            daylightSaving = nil
            return
        }
        guard text.skipAbbreviation() else { return nil }
        var offset = standardOffset + 3600
        if text.rest.first != UInt8(ascii: ",") {
            guard let west = text.time(hours: 0...24) else { return nil }
            offset = -west
        }
        guard text.skip(","), let begin = text.yearlyTime(), text.skip(","), let end = text.yearlyTime(),
            text.rest.isEmpty
        else { return nil }
        daylightSaving = DaylightSaving(offset: offset, begin: begin, end: end)
    }
}

private struct FooterText {
    var rest: ArraySlice<UInt8>

    mutating func skip(_ character: Unicode.Scalar) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        rest.removeFirst()
        return true
    }

    /// Letters, as in `CET`, or any characters in brackets, as in `<+0330>`.
    mutating func skipAbbreviation() -> Bool {
        if skip("<") {
            rest = rest.drop { $0 != UInt8(ascii: ">") }
            return skip(">")
        }
        let length = rest.prefix { UInt8(ascii: "a")...UInt8(ascii: "z") ~= $0 | 0x20 }.count
        rest = rest.dropFirst(length)
        return length > 0
    }

    mutating func number(_ range: ClosedRange<Int>) -> Int? {
        let digits = rest.prefix(4).prefix { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }
        rest = rest.dropFirst(digits.count)
        let number = digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
        return !digits.isEmpty && range ~= number ? number : nil
    }

    /// `2`, `-1` or `3:45:30`, in seconds.
    mutating func time(hours: ClosedRange<Int>) -> Int? {
        let isNegative = skip("-")
        if !isNegative { _ = skip("+") }
        guard var seconds = number(hours).map({ $0 * 3600 }) else { return nil }
        for unit in [60, 1] where skip(":") {
            guard let number = number(0...59) else { return nil }
            seconds += number * unit
        }
        return isNegative ? -seconds : seconds
    }

    /// A day, and the time if it is not 2:00: `M3.5.0/-1`.
    mutating func yearlyTime() -> TimeZoneFooter.YearlyTime? {
        guard let day = yearlyDay() else { return nil }
        guard skip("/") else { return TimeZoneFooter.YearlyTime(day: day, seconds: 2 * 3600) }
        return time(hours: 0...167).map { TimeZoneFooter.YearlyTime(day: day, seconds: $0) }
    }

    private mutating func yearlyDay() -> TimeZoneFooter.YearlyDay? {
        if skip("J") { return number(1...365).map { .withoutLeapDay($0) } }
        guard skip("M") else { return number(0...365).map { .withLeapDay($0) } }
        guard let month = number(1...12), skip("."), let week = number(1...5), skip("."), let weekday = number(0...6)
        else { return nil }
        return .weekday(month: month, week: week, weekday: weekday)
    }
}
