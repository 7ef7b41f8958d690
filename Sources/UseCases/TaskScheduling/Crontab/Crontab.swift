// SPDX-License-Identifier: Apache-2.0

/// The tasks of a crontab: the file that crontab(5) describes, with options of our own in its comments.
package struct Crontab: Sendable {
    /// A line that runs a command, with all that the lines above it say.
    package struct Entry: Sendable {
        package let name: String
        package let options: CrontabOptions
        /// The five fields, or their nickname.
        package let expression: String
        package let timeZone: String
        package let command: CrontabCommand
        /// The variables that are set above it; of two with one name, the later one counts.
        package let variables: [CrontabVariable]
    }

    /// A mistake, and where it is.
    package struct Problem: Error, Hashable, Sendable {
        package let line: Int
        /// In characters from 1.
        package let column: Int
        package let message: String
    }

    /// All mistakes of a file.
    package struct Problems: Error {
        package let problems: [Problem]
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
    package init(_ text: String, _ surroundings: Surroundings) throws(Problems) {
        var reader = CrontabReader(surroundings)
        for (index, line) in Self.lines(of: text).enumerated() { reader.read(line, number: index + 1) }
        reader.end()
        guard reader.problems.isEmpty else { throw Problems(problems: reader.problems) }
        entries = reader.entries
        warnings = reader.warnings
    }

    /// The lines, without the ends that they have in files from Windows.
    package static func lines(of text: String) -> [Substring] {
        // By bytes: both characters of such an end are one `Character`.
        text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map { line in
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
            schedule: .cron(expression, timeZone: timeZone),
            delivery: options.delivery,
            whileRunning: options.whileRunning,
            catchUp: options.catchUp,
            timeLimit: options.timeLimit,
            jitter: options.jitter,
            body
        )
    }

    /// The value of a variable that the file sets for this task.
    package func value(of name: String) -> String? { variables.last { $0.name == name }?.value }
}
