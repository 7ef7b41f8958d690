// SPDX-License-Identifier: Apache-2.0

import Redlock

/// The times of one task's schedule, in their order.
package struct Timetable: Sendable {
    private enum Times: Sendable {
        case cron(CronTimetable)
        /// Milliseconds from one to the next.
        case every(Int64)
        /// Milliseconds from the end of a run to the next one.
        case after(Int64)
        case once(UnixTime)
    }

    private let times: Times
    let task: String
    private let jitter: Int64

    /// The times of a schedule.
    ///
    /// - Parameters:
    ///   - task: the ID of the task, on which jitter and numbers that an expression leaves open depend.
    ///   - jitter: how much later a time may be due than the schedule says, in milliseconds.
    ///   - zone: the rules of its time zone, if they were read before, as many tasks may share them.
    /// - Throws: ``ScheduleError``, which says what cannot be used, and what to write instead.
    package init(
        _ schedule: Schedule,
        task: String,
        jitter: Int64 = 0,
        zone: TimeZoneRules? = nil
    ) throws(ScheduleError) {
        self.task = task
        self.jitter = jitter
        switch schedule.kind {
        case .cron(let cron): times = .cron(try CronTimetable(cron, task: task, zone: zone))
        case .every(let interval): times = .every(try Self.validated(interval, "the interval of a schedule"))
        case .after(let pause): times = .after(try Self.validated(pause, "the pause between two runs"))
        case .once(let time):
            guard time.milliseconds <= Self.calendar.upperBound else {
                throw ScheduleError(.invalidSchedule, "a task cannot be scheduled for a date after the year 2200")
            }
            times = .once(time)
        }
        try validateJitter()
    }

    /// Whether each time is counted from the end of the last run; the only next time is then that much later.
    var countsFromEnd: Bool {
        if case .after = times { true } else { false }
    }

    /// The rules of its time zone; nil where no clocks count.
    var zone: TimeZoneRules? {
        if case .cron(let cron) = times { cron.zone } else { nil }
    }
}

// MARK: - What can be used

extension Timetable {
    /// From the year 1 to 2200, in which the search for cron times ends as well; in milliseconds since 1970.
    private static let calendar: ClosedRange<Int64> = -62_135_596_800_000...7_289_654_399_999

    private static let hundredYears: Int64 = 36_525 * 86_400_000

    private static func validated(_ interval: Int64, _ what: String) throws(ScheduleError) -> Int64 {
        guard 1...hundredYears ~= interval else {
            throw ScheduleError(.invalidSchedule, "\(what) must be at least 1 ms, and at most 100 years")
        }
        return interval
    }

    private func validateJitter() throws(ScheduleError) {
        guard 0...Self.hundredYears ~= jitter else {
            throw ScheduleError(.invalidSchedule, "jitter must not be negative, and at most 100 years")
        }
        guard jitter > 0, let shortest = shortestDistance, jitter >= shortest else { return }
        throw ScheduleError(
            .invalidSchedule,
            "the jitter must be shorter than the shortest time between two occurrences, which is "
                + Duration.milliseconds(shortest).briefText
        )
    }

    /// From one time to the next, in milliseconds; nil if there is only one.
    private var shortestDistance: Int64? {
        switch times {
        case .cron(let cron): cron.expression.times.shortestDistance.map { Int64($0) * 1_000 }
        case .every(let interval), .after(let interval): interval
        case .once: nil
        }
    }
}

// MARK: - One after the other

extension Timetable {
    /// The place that stands for "all up to and including this moment is done with".
    package func place(at time: UnixTime) -> SchedulePosition {
        if case .cron(let cron) = times { cron.place(at: time) } else { SchedulePosition(time: time) }
    }

    /// The first time that is not done with at a place; nil if there is none up to the year 2200.
    package func next(after place: SchedulePosition) -> SchedulePosition? {
        let time = max(place.time.milliseconds, Self.calendar.lowerBound)
        guard time < Self.calendar.upperBound else { return nil }
        switch times {
        case .cron(let cron): return cron.next(after: place)
        case .every(let interval): return Self.position(time.rounded(downTo: interval) + interval)
        case .after(let pause): return Self.position(time + pause)
        case .once(let only):
            return place.time < only && only != Schedule.endOfTime ? SchedulePosition(time: only) : nil
        }
    }

    /// The last time before a place; nil if there is none.
    func previous(before place: SchedulePosition) -> SchedulePosition? {
        let time = min(place.time.milliseconds, Self.calendar.upperBound + 1)
        guard time > Self.calendar.lowerBound else { return nil }
        switch times {
        case .cron(let cron): return cron.previous(before: place)
        case .every(let interval): return Self.position((time - 1).rounded(downTo: interval))
        case .after(let pause): return Self.position(time - pause)
        case .once(let only): return place.time > only ? SchedulePosition(time: only) : nil
        }
    }

    private static func position(_ milliseconds: Int64) -> SchedulePosition? {
        guard calendar ~= milliseconds else { return nil }
        return SchedulePosition(time: UnixTime(milliseconds: milliseconds))
    }

    /// When an occurrence is due, jitter included: the same on every host.
    func due(_ position: SchedulePosition) -> UnixTime {
        guard jitter > 0 else { return position.time }
        let delay = StableHash(task, position.identifier).number(below: Int(jitter))
        return UnixTime(milliseconds: position.time.milliseconds + Int64(delay))
    }
}

// MARK: - Many at once

extension Timetable {
    /// The last times behind a place that are due by a moment, the earliest first.
    ///
    /// None passes another one: when clocks change, times may come closer together than the jitter is long, and then a time that
    /// is due waits for those before it.
    ///
    /// - Parameter count: how many at most.
    func last(_ count: Int, after place: SchedulePosition, dueBy time: UnixTime) -> [SchedulePosition] {
        var found: [SchedulePosition] = []
        var position = newest(after: place, dueBy: time)
        while found.count < count, let candidate = position, !place.covers(candidate) {
            found.append(candidate.reached(from: place))
            position = previous(before: candidate)
        }
        return found.reversed()
    }

    private func newest(after place: SchedulePosition, dueBy time: UnixTime) -> SchedulePosition? {
        if countsFromEnd { return next(after: place).flatMap { due($0) <= time ? $0 : nil } }
        // All up to here are due, whatever their jitter.
        let limit = SchedulePosition(time: UnixTime(milliseconds: time.milliseconds - jitter + 1))
        var newest = previous(before: limit).flatMap { place.covers($0) ? nil : $0.reached(from: place) }
        while let next = next(after: newest ?? place), due(next) <= time { newest = next }
        return newest
    }

    /// The first times behind a place.
    ///
    /// - Parameters:
    ///   - count: how many at most.
    ///   - last: the last time that may be among them; nil for no such limit.
    func first(
        _ count: Int,
        after place: SchedulePosition,
        through last: SchedulePosition? = nil
    ) -> [SchedulePosition] {
        var found: [SchedulePosition] = []
        while found.count < count, let next = next(after: found.last ?? place), last?.covers(next) ?? true {
            found.append(next)
        }
        return found
    }

    /// How many times there are from one to another, with both; 0 if the second one comes first.
    func count(from first: SchedulePosition, through last: SchedulePosition) -> Int {
        switch times {
        case .cron(let cron): return cron.count(from: first, through: last)
        case .every(let interval):
            let (start, end) = (first.time.milliseconds - 1, last.time.milliseconds)
            return max(0, Int((end.rounded(downTo: interval) - start.rounded(downTo: interval)) / interval))
        case .after, .once: return first.time <= last.time ? 1 : 0
        }
    }
}

extension Int64 {
    /// The largest multiple of a number that is not larger than this one.
    fileprivate func rounded(downTo divisor: Int64) -> Int64 {
        let remainder = self % divisor
        return self - (remainder < 0 ? remainder + divisor : remainder)
    }
}
