// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Foundation
import Redlock

/// The location of a shared store: a SQLite file, a PostgreSQL database or a Redis server.
///
/// The password never appears in user-visible text.
package struct StoreURL: Sendable, CustomStringConvertible {
    /// The start of the placeholder for a URL that a job has not inherited; the name of its variable follows.
    package static let withheldPrefix: String = "withheld:"

    private let address: StoreAddress
    /// The kind of data that the store should contain, or nil for any kind.
    private let contents: StoreContents?

    private var storeNoun: String { contents?.storeNoun ?? "store" }

    /// The path of the SQLite file, or nil for a server.
    package var file: String? { address.file }
    package var description: String { address.description }

    /// - Throws: `UsageError` if the text is not a store URL.
    package init(_ text: String, of contents: StoreContents? = nil) throws(UsageError) {
        if text.hasPrefix(Self.withheldPrefix) {
            throw UsageError(
                "a job does not inherit \(text.dropFirst(Self.withheldPrefix.count)), because its URL has a password: set it in the job, pass --config, or move the password to PGPASSFILE"
            )
        }
        guard let address = StoreAddress(text) else {
            let problem: String =
                StoreAddress.path(text) == nil
                ? "has an unsupported URL scheme; write \((contents ?? .ledger).supportedURLFormats)"
                : "sqlite: needs a path; write sqlite:PATH, such as sqlite:/var/lib/redlock/store.db"
            throw UsageError("the \(contents?.storeNoun ?? "store") \(problem)")
        }
        self.address = address
        self.contents = contents
    }

    /// Parses the URL of a store that a command requires.
    ///
    /// - Parameter text: the configured URL.
    /// - Throws: `UsageError` if the URL is missing or invalid.
    package init(required text: String?, of contents: StoreContents) throws(UsageError) {
        guard let text, !text.isEmpty else {
            let (option, variable, _) = contents.settingNames
            throw UsageError(
                "no \(contents.storeNoun) is configured: set \(option), \(variable) or REDLOCK_STORE to \(contents.supportedURLFormats); SQLite works on one machine only"
            )
        }
        try self.init(text, of: contents)
    }

    /// Connects to the store and opens the expected contents.
    ///
    /// - Parameters:
    ///   - isNew: whether to create missing contents; if false, opening writes nothing.
    ///   - timeout: how long to wait for a server that is unavailable.
    ///   - sql: opens the contents in a SQL database.
    ///   - redis: opens the contents in a Redis server; nil if they do not support Redis.
    /// - Throws: `CommandFailure`.
    package func open<Store>(
        isNew: Bool,
        retryingFor timeout: Duration = .zero,
        sql: (any SQLDatabase) async throws -> Store,
        redis: ((_ url: String) async throws -> Store)? = nil
    ) async throws -> Store {
        try await withErrorContext {
            let retry: Retry = Retry(.system, for: timeout)
            let connection = try await connect(isNew: isNew, retryingFor: timeout)
            if !isNew, let contents, try await retry.run({ try await connection.wouldCreate(contents) }) {
                throw contents.notFoundError(from: self)
            }
            switch connection {
            case .sql(let database): return try await sql(database)
            case .redis(_, let url):
                guard let redis else {
                    throw UsageError("this store needs PostgreSQL or SQLite, not Redis")
                }
                return try await redis(url)
            }
        }
    }

    /// - Parameter isNew: whether to create the file and the token table if they are missing.
    /// - Throws: `CommandFailure`; `StorageError`.
    package func connect(isNew: Bool = false) async throws -> StoreConnection {
        if let path = file, !isNew, access(path, F_OK) != 0 {
            let advice = contents?.creationHint ?? "check the path"
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                code: contents?.notFoundCode ?? "noStore",
                "there is no \(storeNoun) \(path); \(advice)"
            )
        }
        return try await address.connect(creating: isNew, for: "the \(storeNoun)", clientName: "redlock-command")
    }

    private func connect(isNew: Bool, retryingFor timeout: Duration) async throws -> StoreConnection {
        guard file == nil, timeout > .zero else { return try await connect(isNew: isNew) }
        // The margin lets the last attempt report its own error.
        return try await Runtime.system.withTimeLimit(
            max(timeout, .seconds(5)) + .seconds(1),
            throwing: StorageError(.timedOut, "no connection within \(timeout.briefText)")
        ) {
            try await Retry(.system, for: timeout).run { try await connect(isNew: isNew) }
        }
    }

    /// Runs `body`, converting a `StorageError` to a `CommandFailure` that names this store.
    package func withErrorContext<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch let error as StorageError {
            throw CommandFailure(error, of: storeNoun, at: description)
        }
    }
}
