// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import MicroservicesCoordination
import Redlock

struct SagaSignalCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "signal",
        abstract: "Deliver an event to a saga.",
        discussion: """
            The saga need not have reached the event yet. A repeat with the same payload changes nothing. \
            It fails if the saga has stopped waiting.

            With --json prints the saga as `list` does.
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Argument(help: SagaReference.help, transform: SagaReference.init(parsing:))
    var id: SagaReference

    @Argument(help: "The name of the event.")
    var event: String

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The data for later steps, as JSON.", valueName: "json")
    )
    var payload: String = "true"

    @OptionGroup var person: SagaOperatorOptions

    func run() throws {
        let answer: SagaAnswer
        do { answer = try SagaAnswer(json: payload) } catch {
            throw UsageError("--payload: \(error); a JSON string needs quotes: '\"abc\"'")
        }
        try common.run { [id, event, name = person.name] log in
            let saga: SagaText = SagaText(
                saga: try await log.signal(id.resolve(in: log), event: event, payload: answer, by: name)
            )
            return ([saga.line(after: "signalled")], saga.json)
        }
    }
}

struct SagaCancelCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "cancel",
        abstract: "Compensate a saga that has not reached its pivot.",
        discussion: """
            A coordinator runs the compensations, after any call in flight has ended. A repeat changes nothing.

            With --json prints the saga as `list` does.
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Argument(help: SagaReference.help, transform: SagaReference.init(parsing:))
    var id: SagaReference

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Why, for the timeline.", valueName: "text"))
    var note: String?

    @OptionGroup var person: SagaOperatorOptions

    func run() throws {
        try common.run { [id, note, name = person.name] log in
            let saga: SagaText = SagaText(saga: try await log.cancel(id.resolve(in: log), reason: note, by: name))
            return ([saga.line(after: "cancelled")], saga.json)
        }
    }
}
