// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

/// `redlock stock adjust`: adds found units, or removes lost ones.
struct StockAdjustCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "adjust",
        abstract: "Add found units, or remove lost ones.",
        discussion: """
            NUMBER is a change, such as +3 or -3. Exits with 1 if it would remove held units, unless \
            --end-newest-holds is set.

            The command is idempotent: after a failure, retry it with the same --key. Another quantity with that \
            key exits with 1.

            With --json prints {"sku", "location", "change", "onHand", "complete", "ended"}. change is 0 for a \
            repeat; ended lists the cancelled holds.

            EXAMPLES
              redlock stock adjust mug -2 --at berlin --key damage-88 --note 'fell down'
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var key: StockKeyOptions
    @OptionGroup var reason: NoteOption

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("The location.", valueName: "location")
    )
    var location: String

    @Flag(name: .customLong("end-newest-holds"), help: "End the newest holds if too few units are left for all.")
    var endNewestHolds = false

    @Argument(help: ArgumentHelp("The SKU.", valueName: "sku"))
    var sku: String

    // This is a list of unrecognised arguments, because the parser treats a number such as -3 as an unknown option.
    @Argument(
        parsing: .allUnrecognized,
        help: ArgumentHelp("The change, such as +3 or -3.", valueName: "number")
    )
    var numbers: [String]

    func validate() throws { _ = try quantity() }

    private func quantity() throws -> Int {
        let words = numbers.filter { $0 != "--" }
        guard let word = words.first, words.count == 1 else {
            let unknown = words.first { Int($0) == nil } ?? words.last ?? "--"
            throw ValidationError("unexpected \"\(unknown)\"; write the SKU and one number")
        }
        return try QuantityArgument.change(word)
    }

    func run() throws {
        let sku = sku
        let location = location
        let quantity = try quantity()
        let key = key.requestKey
        let note = reason.note
        let whenHeld: HeldUnitsRule = endNewestHolds ? .endNewestHolds : .refuse
        try common.run { stock in
            try await stock.change(sku, at: location, by: quantity, key: key.name) {
                let (isRepeat, ended) = try await stock.withHeldUnitsHint(whenHeld) {
                    try await $0.adjustOnce(sku, at: location, by: quantity, key: key, note: note, whenHeld: whenHeld)
                }
                return (isRepeat, [], ended)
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
            Needs the lock servers, which prevent concurrent counts of one SKU and location.

            Pass the ON HAND value from before the count as --expected. If it has changed, the command exits with \
            1: count again. Without --expected, a late retry overwrites later sales.

            With --json prints {"sku", "location", "onHand", "formerOnHand", "ended"}.

            EXAMPLES
              redlock stock count mug 37 --at berlin --expected 38
            """
    )

    @OptionGroup var stock: StockStoreOptions
    @OptionGroup(title: ConnectionOptions.title) var connection: ConnectionOptions
    @OptionGroup(visibility: .hidden) var profile: ProfileOptions
    @OptionGroup var output: OutputOptions

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("The location.", valueName: "location")
    )
    var location: String

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The units on hand when the count began.", valueName: "number"),
        transform: QuantityArgument.option
    )
    var expected: Int?

    @Flag(name: .customLong("end-newest-holds"), help: "End the newest holds if too few units are left for all.")
    var endNewestHolds = false

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The inventory name, which prefixes its locks. (default: inventory)",
            valueName: "name"
        )
    )
    var name: String?

    @Argument(help: ArgumentHelp("The SKU.", valueName: "sku"))
    var sku: String

    @Argument(help: ArgumentHelp("The counted quantity.", valueName: "number"), transform: QuantityArgument.option)
    var counted: Int

    func run() throws {
        let options = connection.partialSettings.or(profile.partialSettings).or(stock.partialSettings)
        let path = connection.config
        let reporter = output.reporter(resource: nil)
        let printsJSON = output.json
        let sku = sku
        let location = location
        let counted = counted
        let expected = expected
        let name = name ?? OpenStock.defaultName
        let whenHeld: HeldUnitsRule = endNewestHolds ? .endNewestHolds : .refuse
        try InterruptibleOperation.run {
            let settings = try await Settings.resolve(options: options, configurationPath: path)
            let client = try settings.makeStandardClient(for: "stock count", reporter)
            let (former, ended) = try await settings.runAndShutDown(client) {
                let stock = try await OpenStock(settings, redlock: client, name: name)
                return try await stock.withHeldUnitsHint(whenHeld) { inventory in
                    try await inventory.withCount(of: sku, at: location) { count in
                        try count.requireOnHand(expected)
                        return (
                            count.level.onHand,
                            try await count.set(onHand: counted, whenHeld: whenHeld).map(\.key)
                        )
                    }
                }
            }
            let change = former == counted ? ", as before" : "; it had \(former)"
            let json = JSONObject([
                "sku": sku,
                "location": location,
                "onHand": counted,
                "formerOnHand": former,
                "ended": ended,
            ])
            let text = Reporter.sanitized(
                "\(location) has \(counted) \(sku) now\(change)"
                    + (ended.isEmpty ? "" : "; ended the holds \(ended.joined(separator: ", "))")
            )
            try StandardOutput.writeResult(printsJSON ? json.jsonText : text)
            return ExitStatus.success
        }
    }
}

extension StockCount {
    /// - Throws: `CommandFailure` if the units on hand have changed since the operator began to count.
    fileprivate func requireOnHand(_ expected: Int?) throws {
        guard let expected, expected != level.onHand else { return }
        throw CommandFailure(
            exitCode: ExitStatus.conflict,
            code: "countOutdated",
            "\(level.location) had \(expected) \(level.sku) when you began to count, and has \(level.onHand) now: "
                + "count again"
        )
    }
}
