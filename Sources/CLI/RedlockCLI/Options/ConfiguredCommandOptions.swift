// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport

/// The configuration file and the output of a command that works with the store of a use case.
struct ConfiguredCommandOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("A JSON file with options; see `redlock help configuration`.", valueName: "file"),
        completion: .file(extensions: ["json"])
    )
    var config: String?

    @OptionGroup var output: OutputOptions

    /// Runs the body, which a signal cancels, with what the options, the environment and the file say together.
    ///
    /// - Parameter resource: what the command is about, if it is about one thing.
    func run(
        with options: PartialSettings,
        about resource: String? = nil,
        _ body: @escaping @Sendable (Settings) async throws -> Int32
    ) throws -> Never {
        let (path, reporter) = (config, output.reporter(resource: resource))
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            for warning in settings.warnings { reporter.report(.warning(warning)) }
            return try await body(settings)
        }
    }

    /// Runs the body as ``run(with:about:_:)`` does, and prints what it found or did.
    ///
    /// - Parameter body: returns the result.
    func printAnswer(
        with options: PartialSettings,
        _ body: @escaping @Sendable (Settings) async throws -> any View
    ) throws -> Never {
        let printsJSON = output.json
        try run(with: options) { settings in
            let answer = try await body(settings)
            try StandardOutput.write(answer, asJSON: printsJSON)
            return ExitStatus.success
        }
    }
}
