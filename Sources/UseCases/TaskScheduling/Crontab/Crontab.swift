// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// A parsed crontab(5) file, with redlock's task options in its comments.
package struct Crontab: Sendable {
    /// A line that runs a command, with the options and variables that apply to it.
    package struct Entry: Sendable {
        /// The name of the task, which is final once ``assignNames(_:host:)`` has processed all files.
        package internal(set) var name: String
        package let line: Int
        package let options: CrontabOptions
        package let timing: CrontabTiming
        package let dialect: CronDialect
        package let timeZone: String
        /// Whether `timeZone` is this machine's zone, because the file specifies none.
        let hasLocalZone: Bool
        /// The user column of a system crontab.
        package let user: String?
        package let command: CrontabCommand
        /// Whether the line has cronie's `-n` option.
        package let mailsOnlyFailures: Bool
        let environment: CrontabEnvironment

        package var expression: String { timing.expression }
    }

    /// The syntax of a crontab file.
    package struct Format: Sendable {
        let dialect: CronDialect
        let hasUserColumn: Bool

        package init(dialect: CronDialect = .vixie, hasUserColumn: Bool = false) {
            self.dialect = dialect
            self.hasUserColumn = hasUserColumn
        }
    }

    /// An error in a crontab, with its position.
    package struct Problem: Error, Hashable, Sendable {
        package let line: Int
        /// The one-based position in the line, in characters.
        package let column: Int
        package let message: String
    }

    /// All errors in a crontab.
    package struct Problems: Error {
        /// The number of errors after which parsing stops.
        package static let limit: Int = 100

        package let problems: [Problem]
        /// The lines without an error.
        package let entries: [Entry]
    }

    /// The properties of the host that parsing depends on.
    package struct HostEnvironment: Sendable {
        /// The time zone of this machine, or nil if its name cannot be determined.
        package var timeZone: String?
        /// Returns whether a word is a user name and not also a command in the given `PATH`.
        var isUser: @Sendable (_ word: String, _ path: String?) -> Bool

        package init(timeZone: String? = nil, isUser: @escaping @Sendable (String, String?) -> Bool = { _, _ in false })
        {
            self.timeZone = timeZone
            self.isUser = isUser
        }
    }

    package let entries: [Entry]
    /// Messages about settings that have no effect or are probably unintended.
    package let warnings: [String]

    /// Parses a whole file.
    ///
    /// - Throws: `Problems` with all errors; a single error makes the file unusable.
    package init(_ text: String, _ environment: HostEnvironment, format: Format = Format()) throws(Problems) {
        let reader = CrontabReader(Self.lines(of: text), environment, format)
        guard reader.problems.isEmpty else {
            throw Problems(problems: reader.problems, entries: reader.entries)
        }
        entries = reader.entries
        warnings = reader.warnings
    }

    /// Splits a text into lines, removing a byte order mark and the carriage returns of CRLF line ends.
    package static func lines(of text: String) -> [Substring] {
        // The text is split by bytes, because CRLF is a single `Character`.
        TextDecoder.removingByteOrderMark(from: text).utf8.split(
            separator: UInt8(ascii: "\n"),
            omittingEmptySubsequences: false
        ).map { line in
            Substring(line.last == UInt8(ascii: "\r") ? line.dropLast() : line)
        }
    }
}

extension Crontab.Entry {
    /// Creates the scheduled task for this line, with the given body.
    ///
    /// - Throws: `ScheduleError` for inconsistent options.
    package func makeTask(_ body: @escaping @Sendable (Run) async throws -> Void) throws(ScheduleError)
        -> ScheduledTask
    {
        try ScheduledTask(
            name,
            revision: options.revision,
            schedule: schedule,
            delivery: options.delivery,
            whileRunning: options.whileRunning,
            catchUp: options.catchUp,
            timeLimit: options.timeLimit,
            jitter: options.jitter,
            lock: options.lock,
            on: placement,
            after: options.predecessor,
            body
        )
    }

    /// The line's `on` option, or else the file's; an `@reboot` line always runs on its own host.
    var placement: String? {
        timing.kind == .reboot ? nil : options.placement ?? value(of: "REDLOCK_ON").flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns the value of a variable that the file sets for this task.
    package func value(of name: String) -> String? {
        environment.value(of: name, at: dialect.lastVariableLine(of: line))
    }

    package var variables: [String: String] { environment.all(at: dialect.lastVariableLine(of: line)) }

    package var schedule: Schedule {
        switch timing.kind {
        case .cron: .cron(expression, dialect: dialect, timeZone: timeZone)
        case .every(let interval): .every(interval)
        case .reboot, .manual, .never: .manual
        }
    }
}

extension CronDialect {
    /// Returns the last line whose variables apply to a task; in supercronic, all of the file's variables apply.
    func lastVariableLine(of line: Int) -> Int { self == .supercronic ? .max : line }
}
