// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import InventoryManagement
import Redlock

struct StockImportCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "import",
        abstract: "Set quantities from a CSV file.",
        discussion: """
            Reads the columns sku,location,quantity, or an export of Shopify, WooCommerce or Magento, of up to 256 MiB. Sets \
            the units on hand, fills backorders, and leaves other SKUs alone. Of a file from `redlock stock export`, only \
            the edited rows are applied.

            Nothing is written if a row is invalid, or a location or SKU is unknown (exit code 64). Nor is it if a quantity is \
            below the held units, if an edited row's level has moved since the export, or if another row's level was corrected \
            since then (1). After an interruption, repeat the command.

            With --json prints {"created", "changed", "unchanged", "notApplied", "dryRun", "warnings", "columns"}. A dry run adds \
            "rows": [{"sku", "location", "quantity", "onHand", "outcome"}].

            EXAMPLES
              redlock stock import stock.csv --dry-run
              redlock stock import yesterday.csv --restore
              redlock stock import wc-product-export.csv --at berlin --key launch
              redlock stock import count.csv --quantity-column Counted --location-column \\
                Warehouse --duplicates sum
            """
    )

    @OptionGroup var common: StockCommandOptions

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The location, for a file without one. (default: default)", valueName: "location")
    )
    var at: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("A repeat with this key changes nothing.", valueName: "name")
    )
    var key: String?

    @Flag(help: "Apply the rows whose level has been set since, too; for an export, this undoes later sales.")
    var restore: Bool = false

    @Flag(help: "Validate the file, list what happens to each row, and change nothing.")
    var dryRun: Bool = false

    @OptionGroup(title: StockFileOptions.title) var declarations: StockFileOptions

    @Argument(help: ArgumentHelp("The file; - for standard input.", valueName: "file"), completion: .file())
    var file: String

    private func apply(_ file: StockFile, to inventory: Inventory) async throws -> StockImport {
        let problems: [String] = try await file.problems(beside: inventory)
        let entries: [StockQuantity] = file.table.quantities
        guard problems.isEmpty else {
            throw file.failure(
                try await problems + file.undeclaredNames(in: inventory) + conflicts(of: entries, inventory)
            )
        }
        let progress: ProgressLine = ProgressLine(common.command.output)
        do {
            return try await progress.during("comparing \(entries.count) rows with the stock") {
                try await inventory.importQuantities(
                    entries,
                    key: key.map { IdempotencyKey($0, created: Date()) },
                    newLocations: declarations.newLocation,
                    allowsNewSKUs: declarations.newSkus,
                    restoresQuantities: restore,
                    isDryRun: dryRun
                ) {
                    progress.show("imported \($0) of \(entries.count) rows")
                }
            }
        } catch let error as StockError where !error.reasons.isEmpty {
            if dryRun, !common.command.output.json, let plan = error.plan {
                try StandardOutput.writeResult(StockImportText.table(of: plan).joined(separator: "\n"))
            }
            throw file.failure(error.reasons, conflict: error.code == .invalidArgument ? nil : error.code)
        }
    }

    /// Returns the reasons, other than their names, for which the store would refuse the valid rows of an invalid file.
    private func conflicts(of entries: [StockQuantity], _ inventory: Inventory) async throws -> [String] {
        do {
            try await inventory.importQuantities(
                entries,
                newLocations: Array(Set(entries.map(\.location))),
                allowsNewSKUs: true,
                restoresQuantities: restore,
                isDryRun: true
            )
            return []
        } catch let error as StockError where !error.reasons.isEmpty {
            return error.reasons
        }
    }

    func run() throws {
        let file: StockFile = try StockFile(file, at: at, declarations, isDelivery: false, common.command.output)
        try common.run(isReadOnly: dryRun) { stock in
            let plan: StockImport = try await stock.withInventory { try await apply(file, to: $0) }
            return StockImportText(
                plan: plan,
                columns: file.table.columnSummary,
                warnings: file.reportWarnings(and: plan.warnings),
                isDryRun: dryRun
            )
        }
    }
}

struct StockExportCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all quantities as CSV.",
        discussion: """
            Prints sku,location,quantity,stock_version with the units on hand. By the version, `redlock stock import` applies only \
            the rows that you have edited, and never undoes a sale. Names that a spreadsheet would evaluate get a leading apostrophe. Read-only.

            EXAMPLES
              redlock stock export > stock.csv
            """
    )

    @OptionGroup var common: StockCommandOptions

    func validate() throws {
        guard !common.command.output.json else { throw ValidationError("for JSON, use `redlock stock levels --json`") }
    }

    func run() throws {
        try common.command.run(with: common.stock.partialSettings) { settings in
            try await OpenStock(settings).withInventory { inventory in
                try StandardOutput.writeResult(StockCSV.header)
                try await inventory.forEachPageOfLevels {
                    try StandardOutput.writeResult($0.map(StockCSV.row).joined(separator: "\n"))
                }
            }
            return ExitStatus.success
        }
    }
}
