// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock
import SessionManagement

/// The options shared by the `redlock session` subcommands.
struct SessionCommandOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The session store: redis://…, postgresql://… or sqlite:PATH.",
            discussion: """
                Default: REDLOCK_SESSIONS, then "sessions" in the configuration file, then REDLOCK_STORE. Put a URL with a password there.
                """,
            valueName: "url"
        )
    )
    var store: String?

    @OptionGroup var command: ConfiguredCommandOptions

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .sessions)
    }

    /// Opens the store, runs the body until it returns or a signal cancels it, and prints its result.
    ///
    /// - Parameter body: returns the result, which is printed as text or JSON.
    func run(
        _ body: @escaping @Sendable (OpenSessionStore) async throws -> any View
    ) throws -> Never {
        try command.printResult(with: PartialSettings(sessions: store)) {
            try await body(try await OpenSessionStore($0))
        }
    }
}

/// A session store that a command has opened.
struct OpenSessionStore: Sendable {
    private let url: StoreURL
    private let store: SessionStore

    /// - Throws: `UsageError` if no store is configured; `CommandFailure` if it cannot be opened.
    init(_ settings: Settings) async throws {
        url = try StoreURL(required: settings.values.store(of: .sessions), of: .sessions)
        store = try await url.open(
            isNew: false,
            sql: { try await SessionStore.sql($0) },
            redis: { try await SessionStore.redis($0) }
        )
    }

    /// Runs the body with the store, and adds the store's address to storage errors.
    func withStore<Value>(_ body: (SessionStore) async throws -> Value) async throws -> Value {
        try await url.withErrorContext { try await body(store) }
    }

    /// Returns the session whose ID has the given prefix.
    ///
    /// - Throws: `CommandFailure` if no session matches; `UsageError` if several do.
    func session(beginningWith prefix: String) async throws -> SessionStatus {
        let sessions = try await withStore { try await $0.sessions(withPrefix: prefix.lowercased()) }
        guard let session = sessions.first else {
            throw CommandFailure(
                exitCode: ExitStatus.conflict,
                code: "noSession",
                "there is no session whose id begins with \"\(prefix)\"; `redlock session list USER` shows those of a user"
            )
        }
        guard sessions.count == 1 else {
            throw UsageError("\(sessions.count) sessions begin with \"\(prefix)\": write more of the id")
        }
        return session
    }
}
