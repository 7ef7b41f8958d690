// SPDX-License-Identifier: Apache-2.0

import Redlock

/// What a cron expression means: in words and in times, on the days on which clocks change, and to other programs.
package struct ScheduleExplanation: Hashable, Sendable {
    /// A time at which the task is due.
    package struct Time: Hashable, Sendable {
        /// What is odd about a time, as clocks change; the names are stable.
        package enum Oddity: String, Sendable {
            /// The clocks leave the time of the expression out, and show a later one.
            case later
            /// They show it again afterwards.
            case firstShowing
            /// They showed it before.
            case secondShowing
        }

        package let time: UnixTime
        /// How far the clocks are ahead of UTC, in seconds.
        package let offset: Int
        /// What the clocks show then.
        package let local: LocalDateTime
        /// What the expression says: another time if the clocks leave that out.
        package let scheduled: LocalDateTime
        package let oddity: Oddity?
    }

    package let expression: String
    package let dialect: CronDialect
    package let timeZone: String

    /// What a person would say: `at 02:30, Monday to Friday`.
    package let meaning: String
    /// What people often get wrong about expressions, as far as it is so for this one: a sentence each.
    package let surprises: [String]
    /// The next times.
    package let times: [Time]
    /// Whether there are no more after these.
    package let isEnd: Bool
    /// When clocks change: at these times, and the next time forward and back.
    package let clockChanges: [ClockChange]
    /// The other programs that refuse the text, or find other times in it.
    package let otherReadings: [DialectReading]
}

extension ScheduleExplanation {
    /// Explains an expression.
    ///
    /// - Parameters:
    ///   - task: the name that decides what `H` stands for; may be empty.
    ///   - now: where the times begin.
    ///   - count: how many times there are at most.
    /// - Throws: a ``ScheduleError`` that says what is wrong with the expression, and where, or with the time zone.
    package init(
        _ text: String,
        dialect: CronDialect,
        timeZone identifier: String,
        task: String,
        after now: UnixTime,
        count: Int,
        comparesDialects: Bool = true
    ) throws(ScheduleError) {
        let expression = try CronExpression(text, dialect: dialect, name: task)
        let timeZone = try TimeZoneRules(identifier)
        let schedule = Schedule.cron(text, dialect: dialect, timeZone: identifier)
        let timetable = try Timetable(schedule, task: task, zone: timeZone)
        let positions = timetable.first(count, after: timetable.place(at: now))
        let today = timeZone.local(atSecondsSince1970: now.second)
        let changes = ClockChanges(expression: expression, timetable: timetable, timeZone: timeZone)

        self.expression = text
        self.dialect = dialect
        self.timeZone = identifier
        meaning = expression.times.inWords
        times = positions.map { Time($0, timeZone) }
        isEnd = positions.count < count
        clockChanges = changes.changes(after: now, through: positions.last?.time ?? now)
        surprises =
            CronSurprises(expression: expression, hasName: !task.isEmpty, now: today).sentences
            + Self.surprise(of: expression, clockChanges)
        otherReadings =
            comparesDialects ? DialectReading.readings(of: text, except: dialect, task: task, from: today.year) : []
    }

    /// A time such as 02:30, which some days do not have.
    private static func surprise(of expression: CronExpression, _ changes: [ClockChange]) -> [String] {
        guard !expression.followsElapsedTime, let time = changes.first(where: \.isOdd)?.affected.first
        else { return [] }
        return ["Daylight saving time can skip or repeat \(time.clockText); another hour avoids that."]
    }
}

extension ScheduleExplanation.Time {
    fileprivate init(_ position: SchedulePosition, _ timeZone: TimeZoneRules) {
        time = position.time
        offset = timeZone.offset(atSecondsSince1970: position.time.second)
        local = timeZone.local(atSecondsSince1970: position.time.second)
        scheduled = position.local ?? local
        oddity =
            if scheduled != local {
                .later
            } else if case .twice = timeZone.reading(of: local) {
                position.isRepeated ? .secondShowing : .firstShowing
            } else {
                nil
            }
    }
}
