// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The tasks of a crontab: the file that crontab(5) describes, with options of our own in its comments.
package struct Crontab: Sendable {
    /// A line that runs a command, with all that the lines above it say.
    package struct Entry: Sendable {
        /// Final once ``assignNames(_:host:)`` has seen all files.
        package internal(set) var name: String
        package let line: Int
        package let options: CrontabOptions
        package let timing: CrontabTiming
        package let dialect: CronDialect
        package let timeZone: String
        /// Whether that is the zone of this machine, because the file names none.
        let hasLocalZone: Bool
        /// The user column of a system crontab.
        package let user: String?
        package let command: CrontabCommand
        /// The option `-n` of cronie.
        package let mailsOnlyFailures: Bool
        let environment: CrontabEnvironment

        package var expression: String { timing.expression }
    }

    /// How a file is written.
    package struct Format: Sendable {
        let dialect: CronDialect
        let hasUserColumn: Bool

        package init(dialect: CronDialect = .vixie, hasUserColumn: Bool = false) {
            (self.dialect, self.hasUserColumn) = (dialect, hasUserColumn)
        }
    }

    /// A mistake, and where it is.
    package struct Problem: Error, Hashable, Sendable {
        package let line: Int
        /// In characters from 1.
        package let column: Int
        package let message: String
    }

    /// The mistakes of a file.
    package struct Problems: Error {
        /// Reading stops after so many.
        package static let limit: Int = 100

        package let problems: [Problem]
        /// The lines without an error.
        package let entries: [Entry]
    }

    /// What the file is read with besides its text.
    package struct Surroundings: Sendable {
        /// The time zone of this machine; nil if the machine does not tell its name.
        package var timeZone: String?
        /// Whether a word is the name of a user, and no command in the folders of `PATH`, which follow.
        var isUser: @Sendable (_ word: String, _ path: String?) -> Bool

        package init(timeZone: String? = nil, isUser: @escaping @Sendable (String, String?) -> Bool = { _, _ in false })
        {
            self.timeZone = timeZone
            self.isUser = isUser
        }
    }

    package let entries: [Entry]
    /// What the file asks for and does not get.
    package let warnings: [String]

    /// Reads a whole file.
    ///
    /// - Throws: `Problems`, which has all mistakes: a file with one of them is of no use.
    package init(_ text: String, _ surroundings: Surroundings, format: Format = Format()) throws(Problems) {
        let reader = CrontabReader(Self.lines(of: text), surroundings, format)
        guard reader.problems.isEmpty else {
            throw Problems(problems: reader.problems, entries: reader.entries)
        }
        entries = reader.entries
        warnings = reader.warnings
    }

    /// The lines, without a byte order mark and the ends that they have in files from Windows.
    package static func lines(of text: String) -> [Substring] {
        // By bytes: both characters of such an end are one `Character`.
        TextDecoder.removingMark(from: text).utf8.split(
            separator: UInt8(ascii: "\n"),
            omittingEmptySubsequences: false
        ).map { line in
            Substring(line.last == UInt8(ascii: "\r") ? line.dropLast() : line)
        }
    }
}

extension Crontab.Entry {
    /// The task with what runs its command.
    ///
    /// - Throws: `ScheduleError` for options that do not fit together.
    package func scheduled(_ body: @escaping @Sendable (Run) async throws -> Void) throws(ScheduleError)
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
            body
        )
    }

    /// The value of a variable that the file sets for this task.
    package func value(of name: String) -> String? { environment.value(of: name, at: dialect.scope(of: line)) }

    package var variables: [String: String] { environment.all(at: dialect.scope(of: line)) }

    package var schedule: Schedule {
        switch timing.kind {
        case .cron: .cron(expression, dialect: dialect, timeZone: timeZone)
        case .every(let interval): .every(interval)
        case .reboot, .never: .never
        }
    }
}

extension CronDialect {
    /// The last line whose variables apply to a task; in supercronic, all do.
    func scope(of line: Int) -> Int { self == .supercronic ? .max : line }
}
