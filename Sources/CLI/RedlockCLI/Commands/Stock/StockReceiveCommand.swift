// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement

/// `redlock stock receive`: adds a delivery.
struct StockReceiveCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "receive",
        abstract: "Add a delivery to the stock.",
        discussion: """
            Backorders are filled first. For several SKUs, pass a CSV file of up to 20,000 rows, as for `redlock stock import`; \
            all of it is added, or nothing.

            The command is idempotent: after a failure, retry it with the same --key. Another quantity with that \
            key exits with 1.

            With --json prints {"sku", "location", "change", "onHand", "complete", "ended"}, or for a file {"rows", "change", \
            "complete", "warnings", "columns"}. change is 0 for a repeat; complete lists the backorders that are now filled.

            EXAMPLES
              redlock stock receive mug 40 --at berlin --key delivery-1174 --created \\
                2026-12-18
              redlock stock receive --file pallet.csv --at berlin --key delivery-1175
            """
    )

    @OptionGroup var common: StockCommandOptions
    @OptionGroup var key: StockKeyOptions
    @OptionGroup var reason: NoteOption

    @Option(
        name: .customLong("at"),
        parsing: .unconditional,
        help: ArgumentHelp("The location; a file may have a column instead.", valueName: "location")
    )
    var location: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("A CSV file with the delivered quantities; - for standard input.", valueName: "file"),
        completion: .file()
    )
    var file: String?

    @OptionGroup(title: StockFileOptions.title) var declarations: StockFileOptions

    @Argument(help: ArgumentHelp("The SKU; it is created if needed.", valueName: "sku"))
    var sku: String?

    @Argument(help: ArgumentHelp("The quantity.", valueName: "number"), transform: QuantityArgument.option)
    var quantity: Int?

    func run() throws {
        if let file, sku == nil {
            try receive(StockFile(file, at: location, declarations, isDelivery: true, common.command.output))
        }
        guard file == nil, let sku, let quantity, let location else {
            throw ValidationError("write a SKU, a quantity and --at LOCATION, or else --file FILE")
        }
        let key: IdempotencyKey = key.requestKey
        // A quantity of zero only creates the SKU.
        if quantity == 0 { try common.changeLevels(of: [sku]) { try await $0.define(sku, at: location) } }
        try common.run { [note = reason.note] stock in
            try await stock.change(sku, at: location, by: quantity, key: key.name) {
                let (isRepeat, complete): (Bool, [Hold]) = try await stock.withInventory {
                    try await $0.receiveOnce([StockLine(sku, quantity)], at: location, key: key, note: note)
                }
                return (isRepeat, complete, [])
            }
        }
    }

    private func receive(_ file: StockFile) throws -> Never {
        let rows: [StockQuantity] = file.table.quantities
        try common.run { [key = key.requestKey, note = reason.note] stock in
            let (isRepeat, complete): (Bool, [Hold]) = try await stock.withInventory { inventory in
                let problems: [String] =
                    try await file.problems(beside: inventory) + file.undeclaredNames(in: inventory)
                guard problems.isEmpty else { throw file.failure(problems) }
                return try await inventory.receive(rows, key: key, note: note)
            }
            let units: Int = isRepeat ? 0 : rows.reduce(0) { $0 + $1.quantity }
            let summary: String =
                (isRepeat ? "nothing changed: \(key.name) was applied before" : "+\(units) units in \(rows.count) rows")
                + (complete.isEmpty ? "" : "; filled the backorders \(complete.map(\.key).joined(separator: ", "))")
            return Message(
                Reporter.sanitized(summary) + "\n" + file.table.columnSummary,
                [
                    "rows": rows.count, "change": units, "complete": complete.map(\.key),
                    "warnings": file.reportWarnings(), "columns": file.table.columnSummary,
                ]
            )
        }
    }
}
