// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import MicroservicesCoordination
import Redlock

/// The option that names the operator in the timeline of a saga.
struct SagaOperatorOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("Your name, for the timeline. (default: user@host:pid)", valueName: "name")
    )
    var by: String?

    var name: String { by ?? LockOptions.defaultLabel }
}

/// `redlock saga retry`: retries the stuck steps of sagas.
struct SagaRetryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retry",
        abstract: "Retry the stuck steps of a saga.",
        discussion: """
            Fix the cause first. A coordinator makes the calls; `redlock saga show` shows the result. A \
            non-repeatable pivot is retried only with an ID and --step, never with --all.

            With --json prints {"retried": [sagas, as `list` does], "skipped": [{"id", "reason"}]}.
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Argument(help: SagaReference.help, transform: SagaReference.init(parsing:))
    var id: SagaReference?

    @Flag(name: .long, help: "Retry all stuck sagas.")
    var all = false

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Only this step.", valueName: "name"))
    var step: String?

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Why, for the timeline.", valueName: "text"))
    var note: String?

    @OptionGroup var person: SagaOperatorOptions

    func validate() throws {
        guard all == (id == nil) else { throw ValidationError("name the ID of one saga, or --all") }
        guard !all || step == nil else { throw ValidationError("--step is for one saga, and not for --all") }
    }

    func run() throws {
        let id = id
        let step = step
        let note = note
        let name = person.name
        try common.run { log in
            let ids =
                if let id { [try await id.resolve(in: log)] } else {
                    try await log.sagas(in: [.stuck], limit: .max).map(\.id)
                }
            var retried: [SagaText] = []
            var skipped: [(id: SagaID, reason: String)] = []
            for saga in ids {
                do {
                    retried.append(SagaText(saga: try await log.retry(saga, step: step, by: name, note: note)))
                } catch let error as SagaError where id == nil && [.notStuck, .unrepeatable].contains(error.code) {
                    skipped.append((saga, error.message))
                }
            }
            return (
                ids.isEmpty
                    ? ["no saga is stuck"]
                    : retried.map { $0.line(after: "retried") } + skipped.map { "skipped: \($0.reason)" },
                JSONObject([
                    "retried": retried.map(\.json),
                    "skipped": skipped.map { JSONObject(["id": "\($0.id)", "reason": $0.reason]) },
                ])
            )
        }
    }
}

/// `redlock saga resolve`: records the outcome of a stuck step manually.
struct SagaResolveCommand: ParsableCommand {
    enum Finding: String, ExpressibleByArgument, CaseIterable {
        case done, undone
    }

    static let configuration = CommandConfiguration(
        commandName: "resolve",
        abstract: "Record the outcome of a stuck step manually.",
        discussion: """
            done: the step took effect, and the saga continues. undone: it did not and will not, and the other \
            steps are compensated. The decision is not verified, is not sent to the participant, and is final.
            A delayed job whose attempt was interrupted can be resolved before it is stuck.
            If the step sets marks, add --has-marks, or they may end before or long after the saga.

            With --json prints the saga as `list` does.
            """
    )

    @OptionGroup var common: SagaCommandOptions

    @Argument(help: SagaReference.help, transform: SagaReference.init(parsing:))
    var id: SagaReference

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The stuck step.", valueName: "name"))
    var step: String

    @Option(name: .customLong("as"), help: ArgumentHelp("Whether the step took effect.", valueName: "finding"))
    var finding: Finding

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("With done: the result of the step, as JSON.", valueName: "json")
    )
    var answer: String?

    @Flag(
        help: "The action has set marks. Do not use it without a barrier: the action would run again."
    )
    var hasMarks: Bool = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How you know, for the timeline.", valueName: "text")
    )
    var note: String

    @OptionGroup var person: SagaOperatorOptions

    func validate() throws {
        guard finding == .done || answer == nil else { throw ValidationError("--answer is for --as done") }
    }

    func run() throws {
        let id = id
        let step = step
        let hasMarks = hasMarks
        let note = note
        let name = person.name
        let resolution: StepResolution
        do {
            resolution = finding == .undone ? .undone : .done(try answer.map(SagaAnswer.init(json:)) ?? .empty)
        } catch {
            throw UsageError("--answer: \(error); a JSON string needs quotes: '\"abc\"'")
        }
        try common.run { log in
            let saga = SagaText(
                saga: try await log.resolve(
                    id.resolve(in: log),
                    step: step,
                    as: resolution,
                    hasMarks: hasMarks,
                    by: name,
                    note: note
                )
            )
            return ([saga.line(after: "resolved")], saga.json)
        }
    }
}
