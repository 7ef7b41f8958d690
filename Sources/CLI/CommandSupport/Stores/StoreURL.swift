// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import FencedStorage
import Foundation
import RedisTransport

/// Where a command finds what many hosts share: a file, a database, or a Redis server.
///
/// Its password stands in no text that people see.
struct StoreURL: Sendable {
    private enum Place {
        case file(path: String)
        case postgreSQL
        case redis
    }

    private let text: String
    private let place: Place
    /// What is expected there; nil for whatever it has.
    private let contents: StoreContents?

    private var noun: String { contents?.noun ?? "store" }

    /// The path of its file; nil if it is on a server.
    var file: String? { if case .file(let path) = place { path } else { nil } }

    /// - Throws: `UsageError` for what is no such URL.
    init(_ text: String, of contents: StoreContents? = nil) throws(UsageError) {
        (self.text, self.contents) = (text, contents)
        if let path = Self.path(text) {
            guard !path.isEmpty, !path.hasPrefix("//") else {
                throw UsageError(
                    "the \(contents?.noun ?? "store") sqlite: lacks its file; write sqlite:PATH, such as sqlite:/var/lib/redlock/store.db"
                )
            }
            place = .file(path: path)
            return
        }
        switch RedisURLText(text).scheme.lowercased() {
        case "postgresql", "postgres": place = .postgreSQL
        case "redis", "rediss", "redis+unix": place = .redis
        default:
            throw UsageError(
                "the \(contents?.noun ?? "store") has no URL of a known kind; write \((contents ?? .ledger).urls)"
            )
        }
    }

    /// The store that a command cannot do without.
    ///
    /// - Parameter text: its URL, as the settings have it.
    /// - Throws: `UsageError` if there is none, or it is no such URL.
    init(required text: String?, of contents: StoreContents) throws(UsageError) {
        guard let text, !text.isEmpty else {
            let (option, variable, _) = contents.naming
            throw UsageError(
                "no \(contents.noun) was named: name it with \(option) or \(variable), as \(contents.urls); SQLite is for one machine alone"
            )
        }
        try self.init(text, of: contents)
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
    /// - Parameter option: the option with the URL, if it is not that of the contents.
    static func requireNoPassword(in url: String?, of contents: StoreContents, option: String? = nil) throws {
        guard let url, hasPassword(url) else { return }
        let (option, variable, setting) = (
            option ?? contents.naming.option, contents.naming.variable, contents.naming.setting
        )
        throw ValidationError(
            """
            \(option): every user of this machine can see a password on the command line; put the URL into \(variable), or as \
            "\(setting)" into the --config file
            """
        )
    }

    /// Opens what is expected in the store.
    ///
    /// - Parameters:
    ///   - isNew: whether it is made if it is not there; otherwise opening writes nothing.
    ///   - sql: opens what is in a database.
    ///   - redis: opens what is in a Redis server; nil for what is never there.
    /// - Throws: `CommandFailure`.
    func open<Store>(
        isNew: Bool,
        sql: (any SQLDatabase) async throws -> Store,
        redis: ((_ url: String) async throws -> Store)? = nil
    ) async throws -> Store {
        try await telling {
            let connection = try await connect(isNew: isNew)
            if !isNew, let contents, try await connection.wouldMake(contents) { throw contents.absence(from: self) }
            switch connection {
            case .sql(let database): return try await sql(database)
            case .redis(_, let url):
                guard let redis else {
                    throw UsageError("this store is in PostgreSQL or SQLite, and never in Redis: name another database")
                }
                return try await redis(url)
            }
        }
    }

    /// - Parameter isNew: whether a file, and the table of tokens, are made if they are not there.
    /// - Throws: `CommandFailure`; `StorageError`.
    func connect(isNew: Bool = false) async throws -> StoreConnection {
        switch place {
        case .file(let path):
            guard isNew || access(path, F_OK) == 0 else {
                let advice = contents?.maker ?? "see whether the path is right"
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: contents?.codeOfAbsence ?? "noStore",
                    "there is no \(noun) \(path); \(advice)"
                )
            }
            #if SQLite
                return .sql(try await isNew ? SQLiteDatabase(path: path) : SQLiteDatabase(existing: path))
            #else
                throw missingTrait("SQLite")
            #endif
        case .postgreSQL:
            #if PostgreSQL
                return .sql(try await isNew ? PostgreSQLDatabase(text) : PostgreSQLDatabase(existing: text))
            #else
                throw missingTrait("PostgreSQL")
            #endif
        case .redis:
            let configuration = RedisDataConnection.Configuration(name: "redlock-command")
            return .redis(try RedisDataServer(text, for: "the \(noun)", configuration: configuration), url: text)
        }
    }

    private func missingTrait(_ name: String) -> UsageError {
        UsageError(
            "this redlock was built without \(name): use another kind of \(noun), or build it with that trait"
        )
    }

    /// Uses the store, and names it in errors that do not say which it is.
    func telling<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch let error as StorageError {
            throw CommandFailure(error, of: noun, at: description)
        }
    }
}

extension StoreURL: CustomStringConvertible {
    /// Where the store is, for people.
    var description: String {
        if let file { return file }
        // One server has many databases, so their names are shown where they cannot be a part of a password. Without
        // a user in front, what looks like host, port and database may be a user and a password.
        let plain = #/(postgres(?:ql)?://)(?:[^@/?]*@([\w.-]+(?::\d+)?)|([\w.-]+))(/[\w-]+)(?:\?[^@]*)?/#
        guard let (_, scheme, hostOfUser, host, database) = text.wholeMatch(of: plain)?.output else {
            return RedisURLText(text).redacted
        }
        return String(scheme + (hostOfUser ?? host ?? "") + database)
    }
}

extension Settings {
    /// The stores that the options, the environment and the file name for any use, each once.
    ///
    /// - Parameter more: the URLs of further stores, which come first.
    func stores(and more: [String]) throws(UsageError) -> [StoreURL] {
        let named = [values.ledger, values.poolStore, values.sagas, values.stock, values.sessions].compactMap(\.self)
        var known: Set<String> = []
        return try (more + named).filter { known.insert($0).inserted }.map { text throws(UsageError) in
            try StoreURL(text)
        }
    }
}
