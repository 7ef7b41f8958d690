// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// The times at which a task is due.
///
/// A schedule is validated when a ``ScheduledTask`` is created with it.
///
/// ```swift
/// let nightly = Schedule.cron("30 2 * * MON-FRI", timeZone: "Europe/Berlin")
/// let often = Schedule.every(.seconds(10))
/// ```
public struct Schedule: Hashable, Sendable, Codable {
    enum Kind: Hashable, Sendable, Codable {
        case cron(CronSchedule)
        /// A fixed rate, with the interval in milliseconds, counted from the Unix epoch.
        case every(Int64)
        /// A fixed delay, in milliseconds from the end of a run to the start of the next.
        case after(Int64)
        case once(UnixTime)
    }

    let kind: Kind

    /// The schedule of a task that runs only when it is triggered, or after another task.
    public static let manual: Schedule = Schedule(kind: .once(endOfTime))
    static let endOfTime: UnixTime = UnixTime(milliseconds: 7_289_654_398_765)

    /// The time zone of a cron schedule, or nil for other kinds.
    var timeZone: String? {
        if case .cron(let cron) = kind { cron.timeZone } else { nil }
    }

    /// Returns a schedule that is due at the local times matching a cron expression.
    ///
    /// When daylight saving time skips an hour, a fixed time such as 02:30 is due at 03:00 in `vixie` (once for all
    /// such times), at 03:30 in `supercronic`, and not at all in the other dialects. When an hour repeats, the first
    /// pass counts. Intervals such as `*/10 * * * *` keep their spacing in elapsed time.
    ///
    /// - Parameters:
    ///   - expression: One line, without a command.
    ///   - dialect: The syntax of the expression.
    ///   - timeZone: A name from the time zone database (`tzdata` or `TZDIR`), such as `Europe/Berlin`.
    ///   - skippedTime: An override of the rule for skipped times.
    ///   - repeatedTime: An override of the rule for repeated times.
    public static func cron(
        _ expression: String,
        dialect: CronDialect = .vixie,
        timeZone: String = "UTC",
        skippedTime: SkippedTime? = nil,
        repeatedTime: RepeatedTime? = nil
    ) -> Schedule {
        let cron = CronSchedule(
            expression: expression,
            dialect: dialect,
            timeZone: timeZone,
            skippedTime: skippedTime,
            repeatedTime: repeatedTime
        )
        return Schedule(kind: .cron(cron))
    }

    /// Returns a fixed-rate schedule, due at multiples of the interval since midnight UTC on 1 January 1970.
    ///
    /// - Parameter interval: From 1 ms to 100 years, truncated to milliseconds.
    public static func every(_ interval: Duration) -> Schedule {
        Schedule(kind: .every(interval.milliseconds))
    }

    /// Returns a fixed-delay schedule, measured from the end of the previous run or from when the task was added.
    ///
    /// - Parameter pause: From 1 ms to 100 years, truncated to milliseconds.
    public static func after(_ pause: Duration) -> Schedule {
        Schedule(kind: .after(pause.milliseconds))
    }

    /// Returns a schedule that is due once, or never if the date had passed when the task was added.
    public static func at(_ date: Date) -> Schedule {
        Schedule(kind: .once(UnixTime(date)))
    }
}

extension Schedule: CustomStringConvertible {
    /// A readable form of the schedule, such as `30 2 * * MON-FRI (Europe/Berlin)` or `every 10s`.
    public var description: String {
        switch kind {
        case .cron(let cron):
            let dialect = cron.dialect == .vixie ? "" : "\(cron.dialect.rawValue), "
            return "\(cron.expression) (\(dialect)\(cron.timeZone))"
        case .every(let interval): return "every \(Duration.milliseconds(interval).briefText)"
        case .after(let pause): return "\(Duration.milliseconds(pause).briefText) after the end of the last run"
        case .once(Self.endOfTime): return "only when triggered"
        case .once(let time): return "once, at \(time)"
        }
    }
}

extension Schedule {
    /// Returns up to `count` due times after a date, without jitter.
    ///
    /// For ``after(_:)`` there is one, as if a run had ended at the date. The name of the `task` determines the values
    /// of `H` and `~`.
    ///
    /// - Throws: ``ScheduleError`` if the schedule is invalid.
    public func next(_ count: Int = 1, after date: Date = .now, task: String = "") throws(ScheduleError) -> [Date] {
        let timetable = try Timetable(self, task: task)
        let count = timetable.isFixedDelay ? min(count, 1) : count
        return timetable.first(count, after: timetable.position(at: UnixTime(date))).map(\.time.date)
    }
}

/// The policy for a local time that is skipped when clocks are set forward.
@nonexhaustive public enum SkippedTime: String, Hashable, Sendable, Codable {
    /// The task is delayed by the size of the change, such as from 02:30 to 03:30.
    case shift
    /// The task is not due that day.
    case leaveOut
}

/// The policy for a local time that occurs twice when clocks are set back.
@nonexhaustive public enum RepeatedTime: String, Hashable, Sendable, Codable {
    /// The task is due at the first pass.
    case first
    /// The task is due at the second pass.
    case last
    /// The task is due twice.
    case both
}

/// A cron expression with its dialect, time zone and daylight saving policies.
struct CronSchedule: Hashable, Sendable, Codable {
    var expression: String
    var dialect: CronDialect
    var timeZone: String
    var skippedTime: SkippedTime?
    var repeatedTime: RepeatedTime?
}
