// SPDX-License-Identifier: Apache-2.0

/// The days that an expression matches, by what its two fields for days say.
struct CronDays: Hashable, Sendable {
    /// What the field for the day of the month says.
    var ofMonth = OfMonth()

    /// What the field for the day of the week says.
    var ofWeek = OfWeek()

    /// Whether a day matches that only one of the fields allows; otherwise both have to.
    var oneFieldSuffices = false

    struct OfMonth: Hashable, Sendable {
        /// `15`: days by their number.
        var numbers = SmallSet()
        /// `L-3`: days by how many come after them in the month.
        var beforeEnd = SmallSet()
        /// `15W`: the weekday nearest to a day.
        var nearestWeekdays = SmallSet()
        /// `LW`: the same, for days by how many come after them.
        var nearestWeekdaysBeforeEnd = SmallSet()
        /// Whether `31W` is Friday the 29th if the month ends on a Sunday; otherwise that month has no such day.
        var sundayAtEndMovesBack = true
    }

    struct OfWeek: Hashable, Sendable {
        /// `FRI`: weekdays, from 0 for Sunday.
        var weekdays = SmallSet()
        /// `FRI#3`: the third Friday of the month is 2 * 7 + 5.
        var weekdaysByCount = SmallSet()
        /// `FRIL`: weekdays of which the last one in the month matches.
        var lastWeekdays = SmallSet()
    }

    /// The days of a month that match.
    func days(ofMonth month: Int, year: Int) -> SmallSet {
        let length = LocalDateTime.daysInMonth(month, of: year)
        let firstWeekday = LocalDateTime.weekday(
            ofDaySince1970: LocalDateTime.daySince1970(year: year, month: month, day: 1)
        )
        let ofMonth = ofMonth.days(firstWeekday: firstWeekday, length: length)
        let ofWeek = ofWeek.days(firstWeekday: firstWeekday, length: length)
        let matching = oneFieldSuffices ? ofMonth.union(ofWeek) : ofMonth.intersection(ofWeek)
        return matching.intersection(SmallSet(below: length + 1))
    }
}

extension CronDays.OfMonth {
    fileprivate func days(firstWeekday: Int, length: Int) -> SmallSet {
        var days = numbers
        for count in beforeEnd where count < length { days.insert(length - count) }
        for day in nearestWeekdays where day <= length {
            let weekday = weekday(nearestTo: day, firstWeekday, length, movesBack: sundayAtEndMovesBack)
            if let weekday { days.insert(weekday) }
        }
        for count in nearestWeekdaysBeforeEnd where count < length {
            let weekday = weekday(nearestTo: length - count, firstWeekday, length, movesBack: true)
            if let weekday { days.insert(weekday) }
        }
        return days
    }

    /// The day from Monday to Friday that is nearest to a day, and in the same month.
    private func weekday(nearestTo day: Int, _ firstWeekday: Int, _ length: Int, movesBack: Bool) -> Int? {
        switch (firstWeekday + day - 1) % 7 {
        case 6: day == 1 ? 3 : day - 1
        case 0 where day < length: day + 1
        case 0: movesBack ? day - 2 : nil
        default: day
        }
    }
}

extension CronDays.OfWeek {
    fileprivate func days(firstWeekday: Int, length: Int) -> SmallSet {
        var days = weekdays.daysOfMonth(firstWeekday: firstWeekday)
        for place in weekdaysByCount {
            days.insert(1 + (place % 7 - firstWeekday + 7) % 7 + place / 7 * 7)
        }
        for weekday in lastWeekdays {
            let lastWeekday = (firstWeekday + length - 1) % 7
            days.insert(length - (lastWeekday - weekday + 7) % 7)
        }
        return days
    }
}
