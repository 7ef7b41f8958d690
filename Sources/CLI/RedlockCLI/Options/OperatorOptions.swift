// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// Why an operator changes something.
struct NoteOption: ParsableArguments {
    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("Why, for others to read.", valueName: "text"))
    var note: String?
}

/// How far back a history is shown.
struct HistoryLimitOption: ParsableArguments {
    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("How many at most.", valueName: "n"))
    var limit = 100

    func validate() throws {
        guard (1...1_000_000).contains(limit) else { throw ValidationError("--limit lies between 1 and 1000000") }
    }
}
