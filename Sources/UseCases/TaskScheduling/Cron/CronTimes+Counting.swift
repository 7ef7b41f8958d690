// SPDX-License-Identifier: Apache-2.0

extension CronTimes {
    /// How many times match from one on up to, not including, another: whole months at a time.
    func count(from start: LocalDateTime, before end: LocalDateTime) -> Int {
        guard start < end else { return 0 }
        return dayCount(from: start, before: end) * hours.count * minutes.count * seconds.count
            + countOfDay(before: end) - countOfDay(before: start)
    }

    /// How many days match from that of one time on up to, not including, that of another.
    private func dayCount(from start: LocalDateTime, before end: LocalDateTime) -> Int {
        var count = matchingDays(inMonthOf: end).count(below: end.day)
        count -= matchingDays(inMonthOf: start).count(below: start.day)
        var (year, month) = (start.year, start.month)
        while (year, month) < (end.year, end.month) {
            count += matchingDays(ofMonth: month, year: year).count
            (year, month) = month == 12 ? (year + 1, 1) : (year, month + 1)
        }
        return count
    }

    /// How many times match earlier on the same day.
    private func countOfDay(before time: LocalDateTime) -> Int {
        guard matchingDays(inMonthOf: time).contains(time.day) else { return 0 }
        var count = hours.count(below: time.hour) * minutes.count * seconds.count
        guard hours.contains(time.hour) else { return count }
        count += minutes.count(below: time.minute) * seconds.count
        guard minutes.contains(time.minute) else { return count }
        return count + seconds.count(below: time.second)
    }

    private func matchingDays(inMonthOf time: LocalDateTime) -> SmallSet {
        matchingDays(ofMonth: time.month, year: time.year)
    }
}

// MARK: - Distances

extension CronTimes {
    /// The shortest time from one match to the next, in seconds, by clocks that are never set; nil if there is only one match.
    var shortestDistance: Int? {
        // From the last match of a minute, an hour or a day, it is so much less to the first match of another one.
        let inMinute = seconds.last - seconds.first
        let inHour = (minutes.last - minutes.first) * 60 + inMinute
        let inDay = (hours.last - hours.first) * 3600 + inHour
        let distances = [
            seconds.shortestDistance,
            minutes.shortestDistance.map { $0 * 60 - inMinute },
            hours.shortestDistance.map { $0 * 3600 - inHour },
            shortestDistanceInDays.map { $0 * 86_400 - inDay },
        ]
        return distances.compactMap(\.self).min()
    }

    /// From one matching day to the next.
    private var shortestDistanceInDays: Int? {
        func match(afterDay day: Int64) -> (day: Int64, year: Int)? {
            next(after: LocalDateTime(secondsSince1970: day * 86_400 + 86_399))
                .map { ($0.secondsSince1970 / 86_400, $0.year) }
        }
        guard let first = match(afterDay: -1) else { return nil }
        var (day, shortest) = (first.day, Int?.none)
        // After 28 years, all dates fall on the same days of the week again.
        while shortest != 1, let next = match(afterDay: day), next.year <= first.year + 28 {
            shortest = min(shortest ?? .max, Int(next.day - day))
            day = next.day
        }
        return shortest
    }
}

extension SmallSet {
    fileprivate func count(below limit: Int) -> Int { intersection(SmallSet(below: limit)).count }

    /// From one number to the next; nil if there is only one.
    fileprivate var shortestDistance: Int? { zip(self, dropFirst()).map { $1 - $0 }.min() }
}
