// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement
import Redlock

/// `redlock stock reserve`: keeps units for a buyer.
struct StockReserveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reserve",
        abstract: "Keep units for a buyer who is going to pay.",
        discussion: """
            Others cannot have them until the time is over. Then `redlock stock commit` sells them, and `redlock stock release` \
            gives them back. If there is too little of one article, nothing is kept, and the command fails with exit code 1.

            The same command with the same --key has its effect once. Another order with the key is refused with exit code 1.

            With --json prints {"key", "state", "lines": [{"sku", "location", "quantity", "backordered"}], \
            "createdMilliseconds", "expiryMilliseconds"}.

            EXAMPLES
              redlock stock reserve mug 2 --for 15m --key order-42
              redlock stock reserve mug 2 shirt-m 1 --for 15m --key order-43
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var key: StockKeyOptions

    @Option(
        name: .customLong("for"),
        parsing: .unconditional,
        help: ArgumentHelp("For how long, such as 15m; at most a day, or as the shop has set it.", valueName: "time"),
        transform: DurationArgument.option
    )
    var time: Duration

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("From this location alone; from any without it.", valueName: "location")
    )
    var location: String?

    @Argument(
        help: ArgumentHelp("Which article and how many units, one pair after the other.", valueName: "sku number")
    )
    var words: [String]

    func validate() throws { _ = try lines() }

    private func lines() throws -> [StockLine] {
        guard words.count.isMultiple(of: 2) else {
            throw ValidationError("\"\(words[words.count - 1])\" has no number; write the article and how many units")
        }
        return try stride(from: 0, to: words.count, by: 2).map { place in
            StockLine(words[place], try UnitsArgument.option(words[place + 1]))
        }
    }

    func run() throws {
        let (lines, time, key) = (try lines(), time, key.requestKey)
        let locations: LocationChoice = location.map { .inOrder([$0]) } ?? .fewestParcels
        try common.change { try await $0.reserve(lines, for: time, key: key, from: locations) }
    }
}

/// `redlock stock commit`: sells what is kept for a buyer.
struct StockCommitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "commit",
        abstract: "Sell the units of a hold, once the buyer has paid.",
        discussion: """
            If the time of the hold is over, and others have its units, it takes other units of the same articles. If there are \
            none left, the command fails with exit code 1: pay the money back. Repeating the command changes nothing.

            With --json prints the hold, as `redlock stock reserve` does.

            EXAMPLES
              redlock stock commit order-42
            """
    )

    @OptionGroup var common: StockCommandOptions
    @Argument(help: ArgumentHelp("The key of the hold; `redlock stock holds` shows all.", valueName: "key"))
    var key: String

    func run() throws {
        let key = key
        try common.change { try await $0.commit(key) }
    }
}

/// `redlock stock release`: gives back what is kept for a buyer.
struct StockReleaseCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "release",
        abstract: "Give the units of a hold back, so that others can have them.",
        discussion: """
            A hold that was sold cannot be released; the command fails with exit code 1. Repeating the command changes nothing.

            With --json prints the hold, as `redlock stock reserve` does.

            EXAMPLES
              redlock stock release order-42
            """
    )

    @OptionGroup var common: StockCommandOptions
    @Argument(help: ArgumentHelp("The key of the hold; `redlock stock holds` shows all.", valueName: "key"))
    var key: String

    func run() throws {
        let key = key
        try common.change { try await $0.release(key) }
    }
}

extension StockCommandOptions {
    /// Changes a hold, and prints what it is then.
    fileprivate func change(_ body: @escaping @Sendable (Inventory) async throws -> Hold) throws -> Never {
        try run { stock in
            let text = StockHoldText(hold: try await stock.use(body))
            return (text.line, text.json)
        }
    }
}
