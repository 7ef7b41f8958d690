// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// Why a schedule, a task or a ledger cannot be used.
public struct ScheduleError: CodedError, Hashable {
    /// The kinds of errors; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The dialect does not allow the text of the expression.
        public static let invalidExpression = Code("invalidExpression")
        /// The expression is well formed and never matches, such as one for 30 February.
        public static let impossibleDate = Code("impossibleDate")
        /// The time zone database of this machine has no such region, or its file cannot be read.
        public static let unknownTimeZone = Code("unknownTimeZone")
        /// The parts of the schedule do not fit together.
        public static let invalidSchedule = Code("invalidSchedule")
        /// A name, a key, a time or a rule cannot be used.
        public static let invalidArgument = Code("invalidArgument")
        /// The scheduler has a task of that name already.
        public static let nameTaken = Code("nameTaken")
        /// The ledger knows no task of that name.
        public static let unknownTask = Code("unknownTask")
        /// The scheduler runs already; it does so once at a time.
        public static let runsAlready = Code("runsAlready")
        /// The ledger has the end of the run already, or another worker has taken it over.
        public static let runIsOver = Code("runIsOver")
        /// The ledger is in no database with SQL.
        public static let otherDatabase = Code("otherDatabase")
        /// A newer version of this package wrote what the ledger has of a task.
        ///
        /// Other tasks go on. If it made the tables, opening the ledger throws `StorageError` with the same code.
        public static let newerSchema = Code("newerSchema")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { false }

    /// What is wrong, and what to write instead.
    public let message: String

    /// Where in the expression the mistake begins, in characters from 1; nil if it is not in one place.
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
