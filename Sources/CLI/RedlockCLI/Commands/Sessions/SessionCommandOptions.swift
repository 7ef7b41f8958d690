// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Redlock
import SessionManagement

/// What the commands about sessions have in common.
struct SessionCommandOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The session store: redis://…, postgresql://… or sqlite:PATH.",
            discussion: """
                Default: REDLOCK_SESSIONS, then "sessions" in the configuration file. Put a URL with a password there.
                """,
            valueName: "url"
        )
    )
    var store: String?

    @OptionGroup var command: ConfiguredCommandOptions

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .sessions)
    }

    /// Opens the store for the body, which a signal cancels, and prints what the body found or did.
    ///
    /// - Parameter body: answers the same for people and for programs.
    func run(
        _ body: @escaping @Sendable (OpenSessionStore) async throws -> any View
    ) throws -> Never {
        try command.printAnswer(with: PartialSettings(sessions: store)) {
            try await body(try await OpenSessionStore($0))
        }
    }
}

/// The sessions that a command has opened.
struct OpenSessionStore: Sendable {
    private let url: StoreURL
    private let store: SessionStore

    /// - Throws: `UsageError` if no store was named; `CommandFailure`.
    init(_ settings: Settings) async throws {
        url = try StoreURL(required: settings.values.sessions, of: .sessions)
        store = try await url.open(
            isNew: false,
            sql: { try await SessionStore.sql($0) },
            redis: { try await SessionStore.redis($0) }
        )
    }

    /// Asks the store.
    func ask<Value>(_ body: (SessionStore) async throws -> Value) async throws -> Value {
        try await url.telling { try await body(store) }
    }

    /// The one session whose id begins so.
    ///
    /// - Throws: `CommandFailure` if there is none, or more than one.
    func session(beginningWith prefix: String) async throws -> SessionStatus {
        let sessions = try await ask { try await $0.sessions(withPrefix: prefix.lowercased()) }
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
