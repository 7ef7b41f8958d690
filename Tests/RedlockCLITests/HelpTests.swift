// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

@testable import RedlockCLI

@Suite(.timeLimit(.minutes(Repetition.limit(6))))
struct HelpTests {
    private func paths(_ command: CommandHelp) -> [[String]] {
        [[]]
            + (command.subcommands ?? []).filter { $0.commandName != "help" }.flatMap { nested in
                paths(nested).map { [nested.commandName] + $0 }
            }
    }

    @Test
    func theHelpOfRunIsShortAndTheRestIsOneStepAway() async throws {
        let brief = try await Executable.run(["run", "--help"]).output
        #expect(
            brief.split(separator: "\n", omittingEmptySubsequences: false).count <= 51 && !brief.contains("--min-hold")
        )
        for arguments in [["help", "run"], ["run", "--help-hidden"]] {
            let full = try await Executable.run(arguments).output
            #expect(full.contains("--min-hold <") && full.contains("REDLOCK_FENCING_TOKEN"))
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
            #expect(!lines.joined(separator: " ").contains(/\(default:[^)]*\)\s+\(default:/), "\(path)")
            #expect(!path.isEmpty || lines.count <= 55)
        }
    }

    @Test(arguments: [
        ("configuration", "max-ttl"), ("connection", "--tls-ca"), ("environment", "NO_COLOR"), ("events", "overrun"),
        ("exit-codes", "75"), ("metrics", "quorum_reached"),
    ])
    func topics(topic: String, word: String) async throws {
        let output = try await Executable.run(["help", topic]).output
        #expect(output.contains(word))
        #expect(output.split(separator: "\n").allSatisfy { $0.count <= 80 })
    }

    @Test
    func theManualNamesEveryCommand() async throws {
        let page = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../docs/cli.md")
        let text = try String(contentsOf: page, encoding: .utf8)
        let commands = paths(try await CommandHelp.read()).compactMap(\.first)
        #expect(commands.filter { !text.contains("`\($0)`") } == [])
    }
}
