// SPDX-License-Identifier: Apache-2.0

/// The times that a cron expression stands for, as clocks on the wall show them.
///
/// An expression knows no time zone. Whether a time exists on a day on which clocks change, and when that is, is for the
/// schedule to decide.
///
/// ```swift
/// let expression = try CronExpression("30 2 * * MON-FRI")
/// let next = expression.next(after: now)
/// ```
public struct CronExpression: Hashable, Sendable {
    /// The text as it was given.
    public let text: String

    /// The language of the text.
    public let dialect: CronDialect

    /// Whether the minute or the hour repeats without an end of its own: `*`, `*/5`, or `3/5` and `H/5` where the dialect
    /// has them.
    ///
    /// cronie runs such a task by elapsed time when clocks change, and others at their times.
    package let followsElapsedTime: Bool

    /// The numbers behind a `/`, the last one of each field.
    let steps: [CronField: Int]
    /// Whether there is an `H` or a `~`.
    let dependsOnName: Bool
    let times: CronTimes

    /// Reads an expression.
    ///
    /// - Parameters:
    ///   - text: One line, without a command and without a time zone.
    ///   - dialect: The program in whose language it is written.
    ///   - name: The name of the task. It decides the numbers that `H` stands for in Jenkins, and `6~15` in a crontab:
    ///     the same ones on every host, but not those that Jenkins would take. Without a name they are the lowest ones.
    /// - Throws: A ``ScheduleError`` that says where the mistake is, and what to write instead. Its code is
    ///   ``ScheduleError/Code/impossibleDate`` for an expression that never matches, such as one for 30 February.
    public init(_ text: String, dialect: CronDialect = .vixie, name: String = "") throws(ScheduleError) {
        let parser = try CronParser(text, dialect: dialect, name: name)
        self.text = text
        self.dialect = dialect
        times = parser.times
        followsElapsedTime = parser.repeatsWithoutEnd
        (steps, dependsOnName) = (parser.steps, parser.dependsOnName)
    }

    /// The first time that matches and is later than the given one; nil if there is none up to the year 2200, or the last
    /// year that the expression names.
    public func next(after time: LocalDateTime) -> LocalDateTime? { times.next(after: time) }

    /// The last time that matches and is earlier than the given one; nil if there is none.
    public func previous(before time: LocalDateTime) -> LocalDateTime? { times.previous(before: time) }

}

extension CronExpression: CustomStringConvertible {
    /// The text as it was given.
    public var description: String { text }
}
