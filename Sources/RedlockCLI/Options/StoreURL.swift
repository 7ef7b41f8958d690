// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FencedStorage
import Foundation
import RedisTransport

/// Where a command finds what many hosts share: a file, a database, or a Redis server.
///
/// Its password stands in no text that people see.
struct StoreURL: Sendable {
    /// What is there.
    enum Contents: Sendable {
        case ledger
        case sessions
        case stock
        case pools
        case sagas

        var name: String {
            switch self {
            case .ledger: "ledger"
            case .sessions, .stock, .pools, .sagas: "store"
            }
        }

        /// Who makes a file that is not there.
        fileprivate var maker: String {
            switch self {
            case .ledger: "`redlock schedule run` makes it"
            case .sessions, .sagas: "the service makes it"
            case .stock: "the service makes it, and so does `redlock stock init`"
            case .pools: "`redlock pool define` makes it"
            }
        }

        /// The URLs that it can have.
        fileprivate var urls: String {
            switch self {
            case .ledger, .sessions: "sqlite:PATH, postgresql://HOST/DATABASE or redis://HOST"
            case .stock, .pools, .sagas: "sqlite:PATH or postgresql://HOST/DATABASE"
            }
        }
    }

    private enum Place {
        case file(path: String)
        case postgreSQL
        case redis
    }

    private let text: String
    private let place: Place
    private let contents: Contents

    /// - Throws: `UsageError` for what is no such URL.
    init(_ text: String, of contents: Contents) throws(UsageError) {
        (self.text, self.contents) = (text, contents)
        if let path = Self.path(text) {
            guard !path.isEmpty, !path.hasPrefix("//") else {
                throw UsageError(
                    "the \(contents.name) sqlite: lacks its file; write sqlite:PATH, such as sqlite:/var/lib/redlock/store.db"
                )
            }
            place = .file(path: path)
            return
        }
        switch RedisURLText(text).scheme.lowercased() {
        case "postgresql", "postgres": place = .postgreSQL
        case "redis", "rediss", "redis+unix": place = .redis
        default:
            throw UsageError("the \(contents.name) has no URL of a known kind; write \(contents.urls)")
        }
    }

    private static func path(_ text: String) -> String? {
        text.lowercased().hasPrefix("sqlite:") ? String(text.dropFirst("sqlite:".count)) : nil
    }

    /// Whether there is a password in the text, of which a URL of PostgreSQL may have one behind the `?`.
    static func hasPassword(_ text: String) -> Bool {
        path(text) == nil && (RedisURLText(text).hasPassword || text.lowercased().firstRange(of: "password=") != nil)
    }

    /// Refuses a URL with a password as an option, and says where it can stand.
    ///
    /// - Parameters:
    ///   - option: the option with the URL.
    ///   - variable: the variable of the environment that takes it as well.
    ///   - setting: its name in the configuration file.
    static func requireNoPassword(
        in url: String?,
        of option: String,
        butIn variable: String,
        _ setting: String
    ) throws {
        guard let url, hasPassword(url) else { return }
        throw ValidationError(
            """
            \(option): every user of this machine can see a password on the command line; put the URL into \(variable), or as \
            "\(setting)" into the --config file
            """
        )
    }

    /// Opens the store.
    ///
    /// - Parameters:
    ///   - isNew: whether a file may be made that is not there.
    ///   - sql: opens what is in a database.
    ///   - redis: opens what is in a Redis server.
    /// - Throws: `CommandFailure`.
    func open<Store>(
        isNew: Bool,
        sql: (any SQLDatabase) async throws -> Store,
        redis: (_ url: String) async throws -> Store
    ) async throws -> Store {
        try await telling {
            switch place {
            case .file(let path):
                guard isNew || access(path, F_OK) == 0 else {
                    throw CommandFailure(
                        exitCode: ExitStatus.conflict,
                        code: contents == .ledger ? "noLedger" : "noStore",
                        "there is no \(contents.name) \(path); \(contents.maker)"
                    )
                }
                #if SQLite
                    return try await sql(SQLiteDatabase(path: path))
                #else
                    throw missingTrait("SQLite")
                #endif
            case .postgreSQL:
                #if PostgreSQL
                    return try await sql(PostgreSQLDatabase(text))
                #else
                    throw missingTrait("PostgreSQL")
                #endif
            case .redis: return try await redis(text)
            }
        }
    }

    private func missingTrait(_ name: String) -> UsageError {
        UsageError(
            "this redlock was built without \(name): use another kind of \(contents.name), or build it with that trait"
        )
    }

    /// Uses the store, and names it in errors that do not say which it is.
    func telling<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch let error as StorageError {
            throw CommandFailure(error, of: contents, at: description)
        }
    }
}

extension StoreURL: CustomStringConvertible {
    /// Where the store is, for people.
    var description: String {
        if case .file(let path) = place { path } else { RedisURLText(text).redacted }
    }
}
