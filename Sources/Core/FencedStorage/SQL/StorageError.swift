// SPDX-License-Identifier: Apache-2.0

import FoundationSubset
public import RedlockSupport

/// An error from a store, whose code indicates whether anything was written.
public struct StorageError: CodedError, Hashable {
    /// The kind of a storage error, to which later versions may add values.
    public struct Code: ErrorCode, CustomStringConvertible {
        /// The name of the code.
        public let description: String

        private init(_ name: String) { description = name }

        /// The connection string is invalid or names an unsupported store; correct it.
        public static let invalidConnectionString = Code("invalidConnectionString")
        /// The connection failed or was lost, and nothing was written.
        ///
        /// Retry while the lease is valid, if ``StorageError/isTransient`` is `true`.
        public static let unreachable = Code("unreachable")
        /// The store rejected the operation; fix the problem that ``StorageError/cause`` or the message identifies.
        ///
        /// Nothing was written, except possibly part of a Redis script, or a file whose directory could not be synced.
        public static let refused = Code("refused")
        /// The transaction was rolled back because of a concurrent one; retry while the lease is valid.
        public static let conflict = Code("conflict")
        /// A timeout or the lease expired, and nothing was written; retry while the lease is valid.
        public static let timedOut = Code("timedOut")
        /// The commit got no response, so it may or may not have been applied, and Redis may still apply it later.
        ///
        /// Retry an idempotent write. Otherwise, determine the outcome with ``SQLDatabase/resolve(_:)``.
        public static let outcomeUnknown = Code("outcomeUnknown")
        /// A newer version of the program wrote the tables or a stored value; upgrade this program.
        public static let newerSchema = Code("newerSchema")
        /// The row that holds the fencing token does not exist, and nothing was written.
        ///
        /// Stop if the row was deleted. Otherwise, insert it first with a token of 0.
        public static let rowMissing = Code("rowMissing")
        /// A column is missing or does not have the requested type; correct the query or the type.
        public static let unexpectedValue = Code("unexpectedValue")

        /// An argument is invalid, such as a token outside 1 to 2^53; correct the call.
        public static let invalidArgument = Code("invalidArgument")
    }

    /// The kind of error.
    public let code: Code

    /// Whether a retry can help.
    public var isTransient: Bool { hasTransientCode || cause == .readOnly || cause == .tooManyConnections }

    /// Whether the request itself is at fault.
    public var isPermanent: Bool {
        cause == .constraint || cause == .encoding || code == .invalidArgument || code == .rowMissing
    }

    /// PostgreSQL's SQLSTATE code, or `nil` if the database sent none.
    ///
    /// See https://www.postgresql.org/docs/current/errcodes-appendix.html.
    public let sqlState: String?
    /// The error message, without the database's detail fields, which can contain data.
    public let message: String

    /// The reason that the store rejected the operation, if known.
    public private(set) var cause: Cause?

    /// The message, followed by the SQLSTATE code if there is one.
    public var description: String {
        sqlState.map { "\(message) (SQLSTATE \($0))" } ?? message
    }

    /// Creates an error, deriving the ``cause`` of a `refused` error from its SQLSTATE code.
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
    /// Whether the code indicates a transient failure, and the cause is not a permanent one.
    package var hasTransientCode: Bool {
        [.unreachable, .conflict, .timedOut, .outcomeUnknown].contains(code) && rejectionMessage == nil
    }

    /// Rejects a negative row limit, which SQLite would treat as unlimited and PostgreSQL as an error.
    package static func requireValid(limit: Int) throws(StorageError) {
        guard limit >= 0 else {
            throw StorageError(.invalidArgument, "the limit is \(limit); it must not be negative")
        }
    }

    /// Whether creating a table failed because another process created it concurrently.
    var isConcurrentTableCreation: Bool {
        sqlState.map { ["23505", "42P06", "42P07", "42710"].contains($0) } ?? false
    }
}

/// The error of a module that keeps its state in a store.
package protocol StorageErrorTranslation: Error {
    /// Converts a storage error to the module's error.
    init(_ error: StorageError)
}

extension StorageErrorTranslation {
    /// Runs a store operation, and rethrows any `StorageError` as the module's error.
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

extension StorageError: ClassifiedError {
    package var failureKind: FailureKind? {
        switch code {
        case .conflict: .busy
        case .outcomeUnknown: .interrupted
        default: isTransient ? .unavailable : nil
        }
    }
}
