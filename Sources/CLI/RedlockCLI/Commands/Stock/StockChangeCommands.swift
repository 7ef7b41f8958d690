// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

/// `redlock stock receive`: adds a delivery.
struct StockReceiveCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "receive",
        abstract: "Add a delivery to the stock.",
        discussion: """
            Buyers who wait for these units get them first. A delivery of several articles takes one command for each, and a \
            key for each, such as delivery-1174-mug.

            The delivery is applied once for each --key: if the command fails, or you do not know whether it has run, run it \
            again as it was. Never take a new key for that. Another number with the same key is refused with exit code 1. \
            Keys are forgotten after 30 days, or as the shop has set it; see --created.

            With --json prints {"sku", "location", "change", "onHand", "complete", "ended"}: the change is 0 if the delivery was \
            applied before, and complete has the keys of the orders and holds that waited for units and have all of them now.

            EXAMPLES
              redlock stock receive mug 40 --at berlin --key delivery-1174 --created 2026-12-18
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var key: StockKeyOptions
    @OptionGroup var reason: NoteOption

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("Where they are now.", valueName: "location")
    )
    var location: String

    @Argument(help: ArgumentHelp("Which article; a new one is made.", valueName: "sku"))
    var sku: String

    @Argument(help: ArgumentHelp("How many units came.", valueName: "number"), transform: UnitsArgument.option)
    var quantity: Int

    func run() throws {
        let (sku, location, quantity, key, note) = (sku, location, quantity, key.requestKey, reason.note)
        try common.run { stock in
            try await stock.change(sku, at: location, by: quantity, key: key.name) {
                let complete = try await stock.use {
                    try await $0.receive([StockLine(sku, quantity)], at: location, key: key, note: note)
                }
                return (complete, [])
            }
        }
    }
}

/// `redlock stock adjust`: corrects the stock by units that were found or lost.
struct StockAdjustCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "adjust",
        abstract: "Correct the stock by units that were found, lost or damaged.",
        discussion: """
            NUMBER is +3 for units that were found, and -3 for those that are gone; it stands behind SKU. Units that buyers \
            hold stay, and the command fails with exit code 1 if there are too few others; with --end-newest-holds, the newest \
            holds end until the rest suffices.

            The correction is applied once for each --key: if the command fails, or you do not know whether it has run, run it \
            again as it was. Never take a new key for that. Another number with the same key is refused with exit code 1. \
            Keys are forgotten after 30 days, or as the shop has set it; see --created.

            With --json prints {"sku", "location", "change", "onHand", "complete", "ended"}: the change is 0 if the correction was \
            applied before, and ended has the keys of the holds that it has ended.

            EXAMPLES
              redlock stock adjust mug -2 --at berlin --key damage-88 --note 'fell down'
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var key: StockKeyOptions
    @OptionGroup var reason: NoteOption

    @Option(name: .customLong("at"), parsing: .unconditional, help: ArgumentHelp("Where it is.", valueName: "location"))
    var location: String

    @Flag(name: .customLong("end-newest-holds"), help: "End the newest holds if too few units are left for all.")
    var endNewestHolds = false

    @Argument(help: ArgumentHelp("Which article.", valueName: "sku"))
    var sku: String

    // Not one number: to the parser, -3 is an option that it does not know.
    @Argument(
        parsing: .allUnrecognized,
        help: ArgumentHelp("How many units were found, as +3, or are gone, as -3.", valueName: "number")
    )
    var numbers: [String]

    func validate() throws { _ = try quantity() }

    private func quantity() throws -> Int {
        let words = numbers.filter { $0 != "--" }
        guard let word = words.first, words.count == 1 else {
            let unknown = words.first { Int($0) == nil } ?? words.last ?? "--"
            throw ValidationError("unexpected \"\(unknown)\"; write the article and one number")
        }
        return try UnitsArgument.change(word)
    }

    func run() throws {
        let (sku, location, quantity, key, note) = (sku, location, try quantity(), key.requestKey, reason.note)
        let whenHeld: HeldUnitsRule = endNewestHolds ? .endNewestHolds : .refuse
        try common.run { stock in
            try await stock.change(sku, at: location, by: quantity, key: key.name) {
                let ended = try await stock.advisingAboutHolds(whenHeld) {
                    try await $0.adjust(sku, at: location, by: quantity, key: key, note: note, whenHeld: whenHeld)
                }
                return ([], ended)
            }
        }
    }
}

/// `redlock stock count`: sets the number of units to what was counted.
struct StockCountCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "count",
        abstract: "Set the number of units to what was counted.",
        discussion: """
            Needs the servers that grant locks, as `redlock run` does, so that no two people or programs count the same \
            article at a location at the same time.

            Units that come or go between your count and this command would be counted wrongly. So look at `redlock stock \
            levels` before you count, and give the number ON HAND as --expected: if it has changed, the command fails with \
            exit code 1, and you count again. A command with --expected can be repeated; without it, a late repetition undoes \
            what was sold since.

            With --json prints {"sku", "location", "onHand", "formerOnHand"}.

            EXAMPLES
              redlock stock count mug 37 --at berlin --expected 38
            """
    )

    @OptionGroup var stock: StockStoreOptions
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("Where it was counted.", valueName: "location")
    )
    var location: String

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("How many units there were by the stock when you began to count.", valueName: "number"),
        transform: UnitsArgument.option
    )
    var expected: Int?

    @Flag(name: .customLong("end-newest-holds"), help: "End the newest holds if too few units are left for all.")
    var endNewestHolds = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The name that the service gives its inventory; the locks of its counts begin with it. (default: inventory)",
            valueName: "name"
        )
    )
    var name: String?

    @Argument(help: ArgumentHelp("Which article.", valueName: "sku"))
    var sku: String

    @Argument(help: ArgumentHelp("How many units are there.", valueName: "number"), transform: UnitsArgument.option)
    var counted: Int

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings).or(stock.partialSettings)
        let (path, reporter, printsJSON) = (connection.config, output.reporter(resource: nil), output.json)
        let (sku, location, counted, expected) = (sku, location, counted, expected)
        let name = name ?? OpenStock.defaultName
        let whenHeld: HeldUnitsRule = endNewestHolds ? .endNewestHolds : .refuse
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let client = try settings.makeStandardClient(for: "stock count", reporter)
            let former = try await settings.finishing(client) {
                let stock = try await OpenStock(settings, redlock: client, name: name)
                return try await stock.advisingAboutHolds(whenHeld) { inventory in
                    try await inventory.withCount(of: sku, at: location) { count in
                        try count.require(expected)
                        try await count.set(onHand: counted, whenHeld: whenHeld)
                        return count.level.onHand
                    }
                }
            }
            let change = former == counted ? ", as before" : "; it had \(former)"
            let json = JSONLine.object([
                ("sku", .string(sku)), ("location", .string(location)), ("onHand", .integer(Int64(counted))),
                ("formerOnHand", .integer(Int64(former))),
            ])
            let text = Reporter.inOneLine("\(location) has \(counted) \(sku) now\(change)")
            try StandardOutput.writeResult(printsJSON ? json.text : text)
            return ExitStatus.success
        }
    }
}

extension StockCount {
    /// - Throws: `CommandFailure` if there are not as many units as when the operator began to count.
    fileprivate func require(_ expected: Int?) throws {
        guard let expected, expected != level.onHand else { return }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "countOutdated",
            "\(level.location) had \(expected) \(level.sku) when you began to count, and has \(level.onHand) now: "
                + "count again"
        )
    }
}
