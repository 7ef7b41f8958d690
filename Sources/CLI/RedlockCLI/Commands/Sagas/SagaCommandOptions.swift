// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import MicroservicesCoordination

/// The options shared by the `redlock saga` subcommands.
struct SagaCommandOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The saga log: postgresql://… or sqlite:PATH.",
            discussion:
                "Default: REDLOCK_SAGAS, then \"sagas\" in the configuration file, then REDLOCK_STORE. Put a URL with a password there.",
            valueName: "url"
        )
    )
    var store: String?

    @OptionGroup var command: ConfiguredCommandOptions

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .sagas)
    }

    /// Opens the saga log, runs the body until it returns or a signal cancels it, and prints its result.
    ///
    /// - Parameter body: returns the result both as lines of text and as JSON.
    func run(_ body: @escaping @Sendable (SagaLog) async throws -> (lines: [String], json: JSONObject)) throws -> Never
    {
        try command.printResult(with: PartialSettings(sagas: store)) { settings in
            let answer = try await body(Self.openLog(settings))
            return Message(lines: answer.lines, json: answer.json)
        }
    }

    private static func openLog(_ settings: Settings) async throws -> SagaLog {
        let url = try StoreURL(required: settings.values.store(of: .sagas), of: .sagas)
        return try await url.open(
            isNew: false,
            sql: { try await SagaLog($0) }
        )
    }
}

extension SagaState {
    static var names: String { allCases.map(\.rawValue).joined(separator: ", ") }

    static func argument(_ text: String) throws -> SagaState {
        guard let state = SagaState(rawValue: text) else { throw ValidationError("the states are \(names)") }
        return state
    }
}
