// SPDX-License-Identifier: Apache-2.0

public import FoundationSubset
import Redlock

/// When a task is due.
///
/// A schedule is a description. Whether it can be used is seen when a ``ScheduledTask`` is made with it.
///
/// ```swift
/// let nightly = Schedule.cron("30 2 * * MON-FRI", timeZone: "Europe/Berlin")
/// let often = Schedule.every(.seconds(10))
/// ```
public struct Schedule: Hashable, Sendable, Codable {
    enum Kind: Hashable, Sendable, Codable {
        case cron(CronSchedule)
        /// Milliseconds from one time to the next; the first was in 1970.
        case every(Int64)
        /// Milliseconds from the end of a run to the start of the next.
        case after(Int64)
        case once(UnixTime)
    }

    let kind: Kind

    /// For tasks that only run when triggered; older versions read it as a distant date.
    package static let never: Schedule = Schedule(kind: .once(endOfTime))
    static let endOfTime: UnixTime = UnixTime(milliseconds: 7_289_654_398_765)

    /// The region whose clocks count; nil where none do.
    var timeZone: String? {
        if case .cron(let cron) = kind { cron.timeZone } else { nil }
    }

    /// The times that a cron expression stands for.
    ///
    /// Twice a year, clocks leave times out or show them again. By default, an expression whose minute or hour
    /// repeats, such as `*/10 * * * *`, follows elapsed time, and a fixed time that is shown twice counts the first time. Skipped
    /// fixed times are due once at the change in `vixie`, are shifted in `supercronic`, and are omitted in the other dialects.
    ///
    /// - Parameters:
    ///   - expression: one line, without a command.
    ///   - dialect: the program in whose language it is written.
    ///   - timeZone: a region of the time zone database, such as `Europe/Berlin`.
    ///   - skippedTime: what becomes of a time that the clocks leave out.
    ///   - repeatedTime: what becomes of a time that the clocks show twice.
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

    /// Times with an equal distance, the same ones on every host: those whose distance from 1970 is a multiple of the interval.
    ///
    /// - Parameter interval: at least a millisecond; the rest below that is cut off.
    public static func every(_ interval: Duration) -> Schedule {
        Schedule(kind: .every(interval.milliseconds))
    }

    /// As long after the end of the last run; the first time as long after the task was added to the ledger.
    ///
    /// - Parameter pause: at least a millisecond; the rest below that is cut off.
    public static func after(_ pause: Duration) -> Schedule {
        Schedule(kind: .after(pause.milliseconds))
    }

    /// Once.
    public static func at(_ date: Date) -> Schedule {
        Schedule(kind: .once(UnixTime(date)))
    }
}

extension Schedule: CustomStringConvertible {
    /// When that is, as people write it: `30 2 * * MON-FRI (Europe/Berlin)`, `every 10s`.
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
    /// The next times, without jitter; fewer if there are no more.
    ///
    /// Of ``after(_:)`` there is one, as if a run had ended at the date.
    ///
    /// - Parameters:
    ///   - count: how many at most.
    ///   - date: they come after that.
    ///   - task: the name of the task, which decides what `H` and `~` stand for in some dialects.
    /// - Throws: ``ScheduleError`` for a schedule that cannot be used.
    public func next(_ count: Int = 1, after date: Date = .now, task: String = "") throws(ScheduleError) -> [Date] {
        let timetable = try Timetable(self, task: task)
        let count = timetable.countsFromEnd ? min(count, 1) : count
        return timetable.first(count, after: timetable.place(at: UnixTime(date))).map(\.time.date)
    }
}

/// What becomes of a time that the clocks leave out, as they are set forward.
@nonexhaustive public enum SkippedTime: String, Hashable, Sendable, Codable {
    /// The task is due as much later as the clocks are set: at 03:30 instead of 02:30.
    case shift
    /// The task is not due that day.
    case leaveOut
}

/// What becomes of a time that the clocks show twice, as they are set back.
@nonexhaustive public enum RepeatedTime: String, Hashable, Sendable, Codable {
    /// The task is due when they show it first.
    case first
    /// The task is due when they show it again.
    case last
    /// The task is due twice.
    case both
}

/// A cron expression with what it needs to stand for instants.
struct CronSchedule: Hashable, Sendable, Codable {
    var expression: String
    var dialect: CronDialect
    var timeZone: String
    var skippedTime: SkippedTime?
    var repeatedTime: RepeatedTime?
}
