// SPDX-License-Identifier: Apache-2.0

import ArgumentParser

/// Stores that a command looks into, whatever they have.
struct StoresOption: ParsableArguments {
    @Option(
        name: .customLong("store"),
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp(
            "A store of the use cases: sqlite:PATH, postgresql://… or redis://…; once for each.",
            discussion:
                "A URL with a password stands in a variable such as REDLOCK_LEDGER, or in the configuration file.",
            valueName: "url"
        )
    )
    var urls: [String] = []

    func validate() throws {
        for url in urls { try StoreURL.requireNoPassword(in: url, of: .ledger, option: "--store") }
    }
}
