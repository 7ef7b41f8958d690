// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// An error from a schedule, a task, a scheduler or a ledger.
public struct ScheduleError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The cron expression is invalid in its dialect; correct it as the message says, or change the dialect.
        public static let invalidExpression = Code("invalidExpression")
        /// The expression is well formed but never matches, such as on 30 February; correct the date.
        public static let impossibleDate = Code("impossibleDate")
        /// The time zone is missing or unreadable; correct its name, install `tzdata`, or set `TZDIR`.
        public static let unknownTimeZone = Code("unknownTimeZone")
        /// An interval, date or jitter is out of range for the schedule; correct it as the message says.
        public static let invalidSchedule = Code("invalidSchedule")
        /// A name, key, duration or policy is invalid; correct it as the message says.
        public static let invalidArgument = Code("invalidArgument")
        /// The scheduler already has a task with this name; choose another name.
        public static let nameTaken = Code("nameTaken")
        /// The ledger has no such task; check the names of the task and the scheduler.
        public static let unknownTask = Code("unknownTask")
        /// The scheduler is already running; call ``TaskScheduler/run()`` only once at a time.
        public static let runsAlready = Code("runsAlready")
        /// The run has already ended or was taken over by another worker; let the transaction roll back.
        public static let runIsOver = Code("runIsOver")
        /// ``Run/complete(in:)`` found no ledger in the transaction's database; use one SQL database for both.
        public static let otherDatabase = Code("otherDatabase")
        /// A newer version of this package wrote the task's record; upgrade this program.
        ///
        /// Other tasks go on. If it made the tables, opening the ledger throws `StorageError` with the same code.
        public static let newerSchema = Code("newerSchema")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help, which is never the case.
    public var isTransient: Bool { false }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool { ![.newerSchema, .otherDatabase, .unknownTimeZone].contains(code) }

    /// A description of the problem and its correction.
    public let message: String

    /// The one-based character position of the error in the expression, or `nil` if it has no single position.
    public let column: Int?

    init(_ code: Code, _ message: String, column: Int? = nil) {
        self.code = code
        self.message = message
        self.column = column
    }
}

extension ScheduleError {
    /// One line: the column, if there is one, and the message.
    public var description: String { column.map { "column \($0): \(message)" } ?? message }
}

extension ScheduleError: ClassifiedError {
    /// Always nil: the service is at fault, and the conformance has the middleware log that.
    package var failureKind: FailureKind? { nil }
}
