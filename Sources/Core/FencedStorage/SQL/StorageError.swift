// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// Why a write to a store did not come about, or what is not known of it.
public struct StorageError: CodedError, Hashable {
    /// What is known of the write; more may come.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The connection string cannot be read.
        public static let invalidConnectionString = Code("invalidConnectionString")
        /// There is no connection, or none any more; nothing was written.
        public static let unreachable = Code("unreachable")
        /// The store answered with an error, and a database undid the transaction; ``StorageError/sqlState`` tells which, where
        /// there is one.
        public static let refused = Code("refused")
        /// Another transaction was in the way, so that this one was undone; the same transaction may succeed when it is tried
        /// again.
        public static let conflict = Code("conflict")
        /// It took too long; nothing was written.
        public static let timedOut = Code("timedOut")
        /// No answer came to the commit: all was written or nothing, see ``SQLDatabase/resolve(_:)``.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// The tables were made by a newer version of the code.
        public static let newerSchema = Code("newerSchema")
        /// The row that carries the fencing token is not there.
        public static let rowMissing = Code("rowMissing")
        /// A column is not there, or its value is not of the type that was asked for.
        public static let unexpectedValue = Code("unexpectedValue")

        /// An argument of this call cannot be used.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// What is known of the write.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { isPassing || cause == .readOnly || cause == .tooManyConnections }

    /// The code of the server's error, see https://www.postgresql.org/docs/current/errcodes-appendix.html; nil where the
    /// database sent none.
    public let sqlState: String?
    /// What happened: of the words of the database only the message itself, without the details, which may show data.
    public let message: String

    /// Why the store rejected the operation, if that is known.
    public private(set) var cause: Cause?

    /// What happened, with the code of the server.
    public var description: String {
        sqlState.map { "\(message) (SQLSTATE \($0))" } ?? message
    }

    /// An error of a store.
    public init(_ code: Code, sqlState: String? = nil, _ message: String) {
        self.code = code
        self.sqlState = sqlState
        self.message = message
        cause = code == .refused ? sqlState.flatMap(Cause.init(sqlState:)) : nil
    }

    package init(_ code: Code, cause: Cause?, sqlState: String? = nil, _ message: String) {
        self.init(code, sqlState: sqlState, message)
        self.cause = cause
    }

    init(_ code: Code, file: String, _ message: String) {
        self.init(code, "\(file): \(message)")
    }
}

extension StorageError {
    /// Whether it may be over when the same is tried again.
    package var isPassing: Bool {
        [.unreachable, .conflict, .timedOut, .outcomeUnknown].contains(code) && rejection == nil
    }

    /// Refuses the limit of a list that is below 0: SQLite would take it for no limit, and PostgreSQL for a failure.
    package static func requireValid(limit: Int) throws(StorageError) {
        guard limit >= 0 else {
            throw StorageError(.invalidArgument, "the limit is \(limit); it must not be negative")
        }
    }

    /// Whether a table was not made, as another process made it at the same moment.
    var isOfTableMadeMeanwhile: Bool {
        sqlState.map { ["23505", "42P06", "42P07", "42710"].contains($0) } ?? false
    }
}

/// The error of a module that keeps its state in a store.
package protocol StorageErrorTranslation: Error {
    /// Tells the error of the store as users of the module understand it.
    init(_ error: StorageError)
}

extension StorageErrorTranslation {
    /// Runs what asks the store, and tells its errors as those of the module.
    package static func translating<Value>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Value
    ) async throws -> Value {
        do {
            return try await body()
        } catch let error as StorageError {
            throw Self(error)
        }
    }
}
