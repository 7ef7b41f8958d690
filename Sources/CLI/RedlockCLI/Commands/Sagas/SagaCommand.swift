// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import MicroservicesCoordination

/// `redlock saga`: inspects the sagas of an application, and resolves stuck ones.
struct SagaCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "saga",
        abstract: "Inspect, signal, cancel, retry or resolve sagas.",
        discussion: """
            For services that use MicroservicesCoordination. Needs no lock servers. `list`, `show` and `stats` are \
            read-only.

            EXAMPLES
              export REDLOCK_SAGAS=postgresql://db.example/orders
              redlock saga stats                # is anything stuck, late or orphaned?
              redlock saga list --state stuck
              redlock saga show ID              # each call, with token and coordinator
              redlock saga show reminder/42     # the delayed job with the key 42
              redlock saga retry ID             # after the cause is fixed
              redlock saga resolve ID --step pay --as undone --note "refunded by hand"
            """,
        subcommands: [
            SagaListCommand.self, SagaShowCommand.self, SagaStatisticsCommand.self, SagaRetryCommand.self,
            SagaResolveCommand.self, SagaSignalCommand.self, SagaCancelCommand.self,
        ]
    )
}

/// `redlock saga list`: lists sagas by state.
struct SagaListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List sagas: stuck, then open, then finished.",
        discussion: """
            With --json prints {"sagas": […], "more": whether --limit has cut the list}. A saga has "id", "definition", "version", \
            "key", "state", "orphaned", "abortReason", "startedMilliseconds", "deadlineMilliseconds", "endedMilliseconds" and "steps", each with "step", "stage", "state", \
            "problem" and "nextAttemptMilliseconds".
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Option(
        name: .long,
        help: "Only sagas in this state: \(SagaState.names). May be given several times.",
        completion: .list(SagaState.allCases.map(\.rawValue)),
        transform: SagaState.argument
    )
    var state: [SagaState] = []

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The maximum number of rows.", valueName: "n"))
    var limit = 50

    func validate() throws {
        guard (1...1_000_000).contains(limit) else { throw ValidationError("--limit must be between 1 and 1000000") }
    }

    func run() throws {
        let states = state
        let limit = limit
        try common.run { log in
            let sagas = try await log.sagas(in: Set(states.isEmpty ? SagaState.allCases : states), limit: limit + 1)
            let list = SagaListText(
                sagas: sagas.prefix(limit).map(SagaText.init),
                states: states,
                hasMore: sagas.count > limit
            )
            return (list.lines(.standardOutput), list.json)
        }
    }
}

/// `redlock saga show`: shows the steps and the timeline of a saga.
struct SagaShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show the steps and the timeline of a saga.",
        discussion: """
            Times are relative to the start of the saga. A duplicate is a repeated call that had no second effect. \
            A new token marks a takeover.

            With --json prints the saga as `list` does, with "input" (a text of JSON, or null) and "timeline": each \
            entry has "timeMilliseconds", "event", "step", "operation", "participant", "detail", "by" and \
            "fencingToken".
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Argument(help: SagaReference.help, transform: SagaReference.init(parsing:))
    var id: SagaReference

    @Flag(name: .long, help: "Show its input too, which may have personal data.")
    var input = false

    func run() throws {
        let showsInput = input
        try common.run { [reference = id] log in
            let id: SagaID = try await reference.resolve(in: log)
            let text = try await SagaTimelineText(
                saga: log.status(of: id),
                timeline: log.timeline(of: id),
                input: showsInput ? log.input(of: id) : nil
            )
            return (text.lines(.standardOutput), text.json)
        }
    }
}

/// `redlock saga stats`: counts sagas and participant calls.
struct SagaStatisticsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stats",
        abstract: "Count sagas by version and state, and the calls of the last hour by participant.",
        discussion: """
            With --json prints {"definitions": […], "participants": […]}. A definition has "definition", "version", a number for \
            each state, "overdue", "oldestOpenMilliseconds", "orphaned", "shards" and "coordinators", each with "name" and "shards". \
            A participant has "participant", "calls", "duplicate", "refused", "postponed" and "failed".
            """
    )

    @OptionGroup var common: SagaCommandOptions

    func run() throws {
        try common.run { log in
            let text = SagaStatisticsText(statistics: try await log.statistics())
            return (text.lines(.standardOutput), text.json)
        }
    }
}
