// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

/// `redlock stock`: the stock of a shop, for its operators.
struct StockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stock",
        abstract: "Show, correct and sell the stock of a shop.",
        discussion: """
            For shops that keep their stock with InventoryManagement. --store, REDLOCK_STOCK or "stock" in the file of \
            --config says in which database. `levels`, `holds`, `history`, and `audit` without --repair, change nothing.

            EXAMPLES
              export REDLOCK_STOCK=postgresql://db.example/shop
              redlock stock levels mug       # how many are there, and how many can be sold?
              redlock stock holds            # which buyers keep units from others, and until when?
              redlock stock history mug      # what came and went, and why?
              redlock stock receive mug 40 --at berlin --key delivery-1174
              redlock stock adjust mug -2 --at berlin --key damage-88 --note 'fell down'
              redlock stock count mug 37 --at berlin --expected 38
              redlock stock audit            # do the numbers agree with the holds and the history?
              redlock stock reserve mug 2 --for 15m --key order-42
              redlock stock commit order-42  # the buyer has paid; release gives the units back
            """,
        subcommands: [
            StockInitCommand.self, StockLevelsCommand.self, StockHoldsCommand.self, StockHistoryCommand.self,
            StockAuditCommand.self,
            StockCountCommand.self, StockReceiveCommand.self, StockAdjustCommand.self, StockReserveCommand.self,
            StockCommitCommand.self, StockReleaseCommand.self,
        ]
    )
}

/// `redlock stock init`: makes the tables.
struct StockInitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Make the tables of a stock, or bring them to this version.",
        discussion: """
            The first process of a shop does it by itself, if its database user may create tables. Run this command before a \
            deploy where it may not. Repeating it changes nothing.

            With --json prints {"ready": true}.
            """
    )

    @OptionGroup var common: StockCommandOptions

    func run() throws {
        try common.run(isNew: true) { _ in ("the stock is ready", .object([("ready", .boolean(true))])) }
    }
}

/// `redlock stock levels`: how much there is.
struct StockLevelsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "levels",
        abstract: "Show how much there is, at each location.",
        discussion: """
            ON HAND are the units that are there, also those that are HELD for buyers who are going to pay. AVAILABLE is \
            what others can buy now, without what is kept back as safety stock. BACKORDERED units were sold and have still to \
            come, INCOMING ones are on their way. The exit code is 1 if there is no such article.

            With --json prints {"levels": [{"sku", "location", "onHand", "held", "available", "backordered", "incoming"}]}.
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Argument(help: ArgumentHelp("Which article; all without it.", valueName: "sku"))
    var sku: String?

    func run() throws {
        let sku = sku
        try common.run { stock in
            let levels: [StockLevel] =
                if let sku { try await stock.levels(of: sku) } else { try await stock.use { try await $0.levels() } }
            let text = StockLevelsText(levels: levels)
            return (text.lines.joined(separator: "\n"), .object([("levels", text.json)]))
        }
    }
}

/// `redlock stock holds`: what buyers keep from others.
struct StockHoldsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "holds",
        abstract: "Show what is held for buyers who are going to pay.",
        discussion: """
            One line for each hold, the newest first, and 1,000 at most: its key, its units, and until when they are kept. \
            Units of a hold that has expired go to the next buyer who wants them.

            With --json prints {"holds": [{"key", "state", "lines": [{"sku", "location", "quantity", "backordered"}], \
            "createdMilliseconds", "expiryMilliseconds"}]}.
            """
    )

    @OptionGroup var common: StockCommandOptions

    func run() throws {
        try common.run { stock in
            let text = StockHoldsText(holds: try await stock.use { try await $0.activeHolds(limit: 1_000) })
            return (text.lines.joined(separator: "\n"), .object([("holds", text.json)]))
        }
    }
}

/// `redlock stock history`: what came and went.
struct StockHistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "Show what came and went of an article, and why.",
        discussion: """
            One line for each movement, the newest first: when it was, how many units came or went, why, \
            where, the key of the hold, the delivery or the correction, and its note. The exit code is 1 if there is no such \
            article.

            With --json prints {"sku", "movements": [{"timeMilliseconds", "location", "quantity", "kind": "received" | \
            "transferred" | "sold" | "returned" | "adjusted" | "counted" | "repaired", "key", "note"}]}.
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var history: HistoryLimitOption

    @Argument(help: ArgumentHelp("Which article.", valueName: "sku"))
    var sku: String

    func run() throws {
        let (sku, limit) = (sku, history.limit)
        try common.run { stock in
            let text = StockHistoryText(movements: try await stock.use { try await $0.history(of: sku, limit: limit) })
            // An article that was mistyped has no movements either.
            if text.movements.isEmpty { _ = try await stock.levels(of: sku) }
            return (text.lines.joined(separator: "\n"), .object([("sku", .string(sku)), ("movements", text.json)]))
        }
    }
}
