// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

/// `redlock stock`: manages inventory levels and reservations.
struct StockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stock",
        abstract: "Manage inventory levels and reservations.",
        discussion: """
            For services that use InventoryManagement. `levels`, `holds`, `history`, and `audit` without --repair \
            are read-only.

            EXAMPLES
              export REDLOCK_STOCK=postgresql://db.example/shop
              # how many are there, and how many can be sold?
              redlock stock levels mug
              # which buyers keep units from others, and until when?
              redlock stock holds
              redlock stock history mug      # what came and went, and why?
              redlock stock receive mug 40 --at berlin --key delivery-1174
              redlock stock adjust mug -2 --at berlin --key damage-88 --note 'fell down'
              redlock stock count mug 37 --at berlin --expected 38
              # do the numbers agree with the holds and the history?
              redlock stock audit
              redlock stock reserve mug 2 --for 15m --key order-42
              # the buyer has paid; release gives the units back
              redlock stock commit order-42
            """,
        subcommands: [
            StockInitCommand.self, StockLevelsCommand.self, StockHoldsCommand.self, StockHistoryCommand.self,
            StockAuditCommand.self,
            StockCountCommand.self, StockReceiveCommand.self, StockAdjustCommand.self, StockReserveCommand.self,
            StockCommitCommand.self, StockReleaseCommand.self, StockExtendCommand.self, StockSplitCommand.self,
            StockRefundCommand.self, StockTransferCommand.self, StockDefineCommand.self, StockRemoveCommand.self,
            StockImportCommand.self, StockExportCommand.self,
        ]
    )
}

/// `redlock stock init`: creates or migrates the tables.
struct StockInitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create or migrate the stock tables.",
        discussion: """
            Run it before a deploy if the service cannot create tables. It is idempotent.

            With --json prints {"ready": true}.
            """
    )

    @OptionGroup var common: StockCommandOptions

    func run() throws {
        try common.run(isNew: true, isReadOnly: true) { _ in Message("the stock is ready", ["ready": true]) }
    }
}

/// `redlock stock levels`: shows stock levels by location.
struct StockLevelsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "levels",
        abstract: "Show stock levels by location.",
        discussion: """
            ON HAND includes HELD units. AVAILABLE excludes held, backordered and safety stock. Exits with 1 for an \
            unknown SKU.

            With --json prints {"levels": [{"sku", "location", "onHand", "held", "available", "backordered", \
            "incoming"}]}.
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Argument(help: ArgumentHelp("The SKU. (default: all)", valueName: "sku"))
    var sku: String?

    func run() throws {
        try common.command.run(with: common.stock.partialSettings) { settings in
            let stock: OpenStock = try await OpenStock(settings)
            var output: PagedOutput = PagedOutput(
                jsonKey: common.command.output.json ? "levels" : nil,
                header: StockLevelsText.header,
                columns: StockLevelsText.columns
            )
            func write(_ levels: [StockLevel]) throws {
                let text: StockLevelsText = StockLevelsText(levels: levels)
                try output.write(rows: text.rows, json: text.json)
            }
            if let sku {
                try write(await stock.levels(of: sku))
            } else {
                try await stock.withInventory { try await $0.forEachPageOfLevels(write) }
            }
            try output.finish(placeholder: "there are no SKUs yet")
            return ExitStatus.success
        }
    }
}

/// `redlock stock holds`: lists the active holds.
struct StockHoldsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "holds",
        abstract: "List active holds.",
        discussion: """
            Shows the newest holds with key, lines and expiry.

            With --json prints {"holds": [{"key", "state", "lines": [{"sku", "location", "quantity", \
            "backordered"}], "createdMilliseconds", "expiryMilliseconds"}], "next"}; next is the --after of the next page, or null.
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The page size.", valueName: "n"))
    var limit: Int = 1_000

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The last key of the previous page.", valueName: "key")
    )
    var after: String?

    func validate() throws {
        guard (1...1_000_000).contains(limit) else { throw ValidationError("--limit must be between 1 and 1000000") }
    }

    func run() throws {
        try common.run(isReadOnly: true) { stock in
            let holds: [Hold] = try await stock.withInventory { inventory in
                let last: Hold? = if let after { try await inventory.hold(after) } else { nil }
                return try await inventory.activeHolds(after: last, limit: limit + 1)
            }
            let next: String? = holds.count > limit ? holds[limit - 1].key : nil
            let text = StockHoldsText(holds: Array(holds.prefix(limit)))
            let more: [String] = next.map { ["more: --after \(Reporter.sanitized($0))"] } ?? []
            return Message(
                (text.lines + more).joined(separator: "\n"),
                JSONObject(["holds": text.json, "next": next])
            )
        }
    }
}

/// `redlock stock history`: lists the movements of a SKU.
struct StockHistoryCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "List the movements of a SKU.",
        discussion: """
            Newest first: time, quantity, kind, location, key and note. Exits with 1 for an unknown SKU.

            With --json prints {"sku", "movements": [{"timeMilliseconds", "location", "quantity", "kind": \
            "received" | "transferred" | "sold" | "returned" | "adjusted" | "counted" | "repaired" | \
            "purged", "key", "note"}]}.
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var history: HistoryLimitOption

    @Argument(help: ArgumentHelp("The SKU.", valueName: "sku"))
    var sku: String

    func run() throws {
        let sku = sku
        let limit = history.limit
        try common.run(isReadOnly: true) { stock in
            let text = StockHistoryText(
                movements: try await stock.withInventory { try await $0.history(of: sku, limit: limit) }
            )
            // An unknown SKU also has no movements, so check that the SKU exists.
            if text.movements.isEmpty { _ = try await stock.levels(of: sku) }
            return Message(lines: text.lines, json: JSONObject(["sku": sku, "movements": text.json]))
        }
    }
}
