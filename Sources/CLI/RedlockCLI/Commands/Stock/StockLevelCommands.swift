// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

struct StockTransferCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Move units between locations.",
        discussion: """
            Moves all lines or none, and never held units. It is idempotent.

            Prints the levels, as `redlock stock levels` does.

            EXAMPLES
              redlock stock transfer mug 5 --from berlin --to paris --key truck-3
            """
    )

    @OptionGroup var common: StockCommandOptions

    @OptionGroup var key: StockKeyOptions

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The source.", valueName: "location"))
    var from: String

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The destination.", valueName: "location"))
    var to: String

    @OptionGroup var order: StockLinesArgument

    func run() throws {
        try common.changeLevels(of: order.lines().map(\.sku)) {
            try await $0.transfer(order.lines(), from: from, to: to, key: key.requestKey)
        }
    }
}

struct StockDefineCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "define",
        abstract: "Create a SKU, or set its limits.",
        discussion: """
            Omitted options keep their values.

            Prints the levels, as `redlock stock levels` does.

            EXAMPLES
              redlock stock define mug --at berlin --safety-stock 2
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The location.", valueName: "location"))
    var at: String

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How many units can be backordered.", valueName: "number"),
        transform: QuantityArgument.option
    )
    var backorderLimit: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How many units are never sold.", valueName: "number"),
        transform: QuantityArgument.option
    )
    var safetyStock: Int?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How many units are expected.", valueName: "number"),
        transform: QuantityArgument.option
    )
    var incoming: Int?

    @Argument(help: ArgumentHelp("The SKU.", valueName: "sku"))
    var sku: String

    func run() throws {
        try common.changeLevels(of: [sku]) {
            try await $0.define(
                sku,
                at: at,
                backorderLimit: backorderLimit,
                safetyStock: safetyStock,
                incoming: incoming
            )
        }
    }
}

/// `redlock stock remove`: deletes a SKU without units.
struct StockRemoveCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "remove",
        abstract: "Delete a SKU that has no units.",
        discussion: """
            Exits with 1 if the SKU is unknown, or if units are on hand, held, backordered or incoming. Its history stays.

            With --json prints {"sku", "removed"}, with the number of deleted levels.

            EXAMPLES
              redlock stock remove Total
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("The location. (default: all)", valueName: "location")
    )
    var location: String?

    @Argument(help: ArgumentHelp("The SKU.", valueName: "sku"))
    var sku: String

    func run() throws {
        try common.run { stock in
            let count: Int = try await stock.withInventory { try await $0.remove(sku, at: location) }
            let subject: String = "\"\(sku)\"" + (location.map { " at \($0)" } ?? "")
            guard count > 0 else {
                throw CommandFailure(
                    exitCode: ExitStatus.conflict,
                    code: "unknownArticle",
                    "there is no SKU \(subject)"
                )
            }
            return Message(Reporter.sanitized("\(subject) is removed"), ["sku": sku, "removed": count])
        }
    }
}

extension StockCommandOptions {
    func changeLevels(of skus: [String], _ body: @escaping @Sendable (Inventory) async throws -> Void) throws -> Never {
        try run { stock in
            try await stock.withInventory(body)
            var levels: [StockLevel] = []
            for sku in Set(skus).sorted() { levels += try await stock.levels(of: sku) }
            let text: StockLevelsText = StockLevelsText(levels: levels)
            return Message(lines: text.lines, json: JSONObject(["levels": text.json]))
        }
    }
}
