// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import RedlockCLI

@Suite(.timeLimit(.minutes(6)))
struct HelpTests {
    private func paths(_ command: CommandHelp) -> [[String]] {
        [[]]
            + (command.subcommands ?? []).filter { $0.commandName != "help" }.flatMap { nested in
                paths(nested).map { [nested.commandName] + $0 }
            }
    }

    @Test
    func everyPageFitsEightyColumns() async throws {
        let paths = paths(try await CommandHelp.read())
        #expect(paths.count > 60)
        for path in paths {
            let lines = try await Executable.run(path + ["--help"]).output.components(separatedBy: "\n")
            #expect(lines.contains { $0.hasPrefix((["USAGE: redlock"] + path).joined(separator: " ")) })
            // ArgumentParser does not wrap the usage line.
            #expect(lines.filter { $0.count > 80 && !$0.hasPrefix("USAGE: ") } == [])
            #expect(!path.isEmpty || lines.count <= 55)
        }
    }

    @Test(arguments: [
        ("configuration", "max-ttl"), ("connection", "--tls-ca"), ("environment", "NO_COLOR"), ("events", "overrun"),
        ("exit-codes", "75"),
    ])
    func topics(topic: String, word: String) async throws {
        let output = try await Executable.run(["help", topic]).output
        #expect(output.contains(word))
        #expect(output.split(separator: "\n").allSatisfy { $0.count <= 80 })
    }

    @Test
    func theManualNamesEverySubcommandAndCommonOption() async throws {
        let docs = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../docs")
        let text = try ["cli.md", "configuration.md"].map {
            try String(contentsOf: docs.appending(path: $0), encoding: .utf8)
        }.joined()
        let words = Set(text.split { !($0.isLetter || $0 == "-") }.map(String.init))
        let root = try await CommandHelp.read()
        #expect(paths(root).joined().filter { !words.contains($0) } == [])
        let run = try #require(root.subcommands?.first { $0.commandName == "run" })
        #expect(run.options.filter { !$0.contains(where: words.contains) } == [["-h", "--help"]])
    }
}
