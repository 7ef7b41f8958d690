// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

/// The article *Look up a subcommand, an option or a setting*, held against the command.
@Suite(.timeLimit(.minutes(1)))
struct ReferenceTests {
    @Test("The reference has every subcommand and every option")
    func everything() async throws {
        let root = try await CommandHelp.read()
        let article = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appending(path: "../../Sources/CLI/RedlockCLI/RedlockCLI.docc/Reference.md")
        // As words, so that --ttl is not found in --ttl-of-another.
        let text = try String(contentsOf: article, encoding: .utf8)
        let words = Set(text.split { !($0.isLetter || $0.isNumber || $0 == "-") }.map(String.init))
        #expect(root.all.count > 20)
        for command in root.all {
            #expect(words.contains(command.commandName), "\(command.commandName)")
            for option in command.options where !option.contains(where: ["--help", "--version"].contains) {
                #expect(option.contains { words.contains($0) }, "\(command.commandName) \(option)")
            }
        }
        #expect(!words.contains("--tt") && !words.contains("--ttl-of-another"))
    }
}

extension CommandHelp {
    /// This command and those below it, but for `redlock local`, which has an article of its own.
    fileprivate var all: [CommandHelp] {
        [self] + (subcommands ?? []).filter { !["help", "local"].contains($0.commandName) }.flatMap(\.all)
    }
}
