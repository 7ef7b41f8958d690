// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import SessionManagement

/// `redlock session`: the sessions of a service, for its operators.
struct SessionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "session",
        abstract: "Show and end the sessions of a service's users.",
        discussion: """
            For services that keep their sessions with SessionManagement. --store, REDLOCK_SESSIONS or "sessions" in the file of \
            --config says where they are. Neither cookies nor values are shown: the store has only hashes of the cookies, and a \
            session is named by the beginning of its hash.

            EXAMPLES
              export REDLOCK_SESSIONS=redis://sessions.example
              redlock session list ann       # on which devices is she signed in?
              redlock session show 3f9a12    # what does it have, and how large is it?
              redlock session end 3f9a12     # signs out one device
              redlock session end-user ann   # signs out all devices
              redlock session stats          # how many, and how large
            """,
        subcommands: [
            SessionListCommand.self, SessionShowCommand.self, SessionEndCommand.self, SessionEndUserCommand.self,
            SessionStatisticsCommand.self,
        ]
    )
}

/// `redlock session list`: the devices on which a user is signed in.
struct SessionListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Show on which devices a user is signed in.",
        discussion: """
            One line for each session, the newest first: its id, the device, since when it is signed in, when it was used last, and \
            when it ends if it is not used any more.

            With --json prints {"user", "sessions": [{"id", "user", "device", "createdMilliseconds", "lastUsedMilliseconds", \
            "expiryMilliseconds", "endReason": null | "expired" | "signedOut" | "signedOutEverywhere" | "replacedBySignIn" | "terminated", \
            "valueBytes": {name: bytes}}]}.
            """
    )

    @OptionGroup var common: SessionCommandOptions

    @Argument(help: ArgumentHelp("Whose sessions.", valueName: "user"))
    var user: String

    func run() throws {
        let user = user
        try common.run { store in
            let sessions = try await store.ask { try await $0.sessions(of: user) }
            let text = SessionListText(sessions)
            let lines = sessions.isEmpty ? [Reporter.inOneLine("\(user) is not signed in")] : text.lines
            return (lines.joined(separator: "\n"), .object([("user", .string(user)), ("sessions", text.json)]))
        }
    }
}

/// `redlock session show`: one session, without its values.
struct SessionShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show what there is to know of a session.",
        discussion: """
            Who has signed in and on which device, its times, and the names of its values with the bytes that each takes; the values \
            are not shown. With --json prints the same object as `redlock session list`.
            """
    )

    @OptionGroup var common: SessionCommandOptions

    @Argument(help: ArgumentHelp("The id, or how it begins.", valueName: "id"))
    var id: String

    func run() throws {
        let id = id
        try common.run { store in
            let session = try await store.session(beginningWith: id)
            return (SessionListText([session]).details.joined(separator: "\n"), SessionListText.json(session))
        }
    }
}

/// `redlock session end`: signs out one device.
struct SessionEndCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end",
        abstract: "End one session.",
        discussion: """
            Requests that are under way in it fail. With --json prints {"id", "ended"}: ended is false if it was over already.
            """
    )

    @OptionGroup var common: SessionCommandOptions

    @Argument(help: ArgumentHelp("The id, or how it begins.", valueName: "id"))
    var id: String

    func run() throws {
        let id = id
        try common.run { store in
            let session = try await store.session(beginningWith: id)
            let isEnded = try await store.ask { try await $0.end(session.id) }
            let whose = session.user.map { "the session of \($0)" } ?? "the session"
            let text = Reporter.inOneLine(isEnded ? "\(whose) is over" : "\(whose) was over already")
            return (text, .object([("id", .string(session.id)), ("ended", .boolean(isEnded))]))
        }
    }
}

/// `redlock session end-user`: signs out all devices.
struct SessionEndUserCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end-user",
        abstract: "Sign a user out on all devices.",
        discussion: """
            A sign-in that is under way at this moment is refused as well. The user can sign in again at once: to keep the user out, \
            lock the account in your service first. With --json prints {"user", "ended"}.
            """
    )

    @OptionGroup var common: SessionCommandOptions

    @Argument(help: ArgumentHelp("Whose sessions.", valueName: "user"))
    var user: String

    func run() throws {
        let user = user
        try common.run { store in
            try await store.ask { try await $0.signOutEverywhere(user) }
            let text = Reporter.inOneLine("\(user) is signed out on all devices")
            return (text, .object([("user", .string(user)), ("ended", .boolean(true))]))
        }
    }
}

/// `redlock session stats`: how many sessions there are, and how large.
struct SessionStatisticsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stats",
        abstract: "Show how many sessions there are, and what takes their room.",
        discussion: """
            Reads all sessions, which takes a while where there are many.

            With --json prints {"sessions", "signedIn", "users", "medianBytes", "largestBytes", "values": [{"name", "sessions", \
            "bytes"}]}, of live sessions.
            """
    )

    @OptionGroup var common: SessionCommandOptions

    func run() throws {
        try common.run { store in
            let sessions = try await store.ask { try await $0.sessions(withPrefix: "") }
            let text = SessionStatisticsText(sessions.filter { $0.endReason == nil })
            return (text.lines.joined(separator: "\n"), text.json)
        }
    }
}
