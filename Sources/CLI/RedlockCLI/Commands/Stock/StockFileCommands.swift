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
            Reads the columns sku,location,quantity, or an export of Shopify or WooCommerce, of up to 256 MiB. Sets the \
            units on hand, fills backorders, and leaves other SKUs alone. Nothing is written if the file is ambiguous or \
            a row is invalid (exit code 64), or below the held units (1). After an interruption, repeat it with the same --key.

            With --json prints {"created", "changed", "unchanged", "dryRun", "warnings", "columns"}.

            EXAMPLES
              redlock stock import stock.csv --dry-run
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
        help: ArgumentHelp("A repeat with this key skips imported rows, and so keeps later sales.", valueName: "name")
    )
    var key: String?

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The column of the SKUs.", valueName: "header"))
    var skuColumn: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The column of the units on hand.", valueName: "header")
    )
    var quantityColumn: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The column of the locations, or none.", valueName: "header")
    )
    var locationColumn: String?

    @Option(
        name: .long,
        help: ArgumentHelp(
            "For a SKU with several rows: refuse, sum, first, last or skip. (default: refuse)",
            valueName: "rule"
        ),
        transform: choice(of: [
            "refuse": StockCSV.DuplicateRule.refuse, "sum": .sum, "first": .first, "last": .last, "skip": .skip,
        ])
    )
    var duplicates: StockCSV.DuplicateRule?

    @Flag(help: "Skip invalid rows with a warning.")
    var skipInvalid: Bool = false

    @Flag(help: "Validate and summarise, and change nothing.")
    var dryRun: Bool = false

    @Argument(help: ArgumentHelp("The file; - for standard input.", valueName: "file"), completion: .file())
    var file: String

    private func read() throws -> StockCSV {
        var options: StockCSV.Options = StockCSV.Options(location: at)
        (options.skuColumn, options.quantityColumn, options.locationColumn) = (
            skuColumn, quantityColumn, locationColumn
        )
        (options.duplicates, options.skipsInvalidRows) = (duplicates ?? .refuse, skipInvalid)
        do {
            return try StockCSV(
                SettingsFile.contents(path: file == "-" ? "/dev/stdin" : file, mebibytes: 256),
                options: options
            )
        } catch {
            var lines: [Substring] = "\(error)".split(separator: "\n")
            if lines.count > 2, !common.command.output.json {
                let reporter: Reporter = common.command.output.reporter(resource: nil)
                for line in lines.dropLast() {
                    reporter.report(.error(CommandFailure(exitCode: ExitStatus.usage, String(line))))
                }
                lines.removeFirst(lines.count - 1)
            }
            throw UsageError("\(file) was not imported: \(lines.joined(separator: "; "))")
        }
    }

    func run() throws {
        let table: StockCSV = try read()
        let (reporter, progress): (Reporter, ProgressLine) = (
            common.command.output.reporter(resource: nil), ProgressLine(common.command.output)
        )
        try common.run { [key, dryRun] stock in
            let locationWarnings: [String] = try await stock.use {
                try await $0.validateDefaultLocation(of: table, key: key)
            }
            let summary: StockImport = try await stock.use { inventory in
                defer { progress.show(nil) }
                return try await inventory.importQuantities(
                    table.quantities,
                    key: key.map { IdempotencyKey($0, created: Date()) },
                    isDryRun: dryRun
                ) { progress.show("\($0) of \(table.quantities.count) rows") }
            }
            let warnings: [String] = locationWarnings + table.warnings + summary.warnings
            for warning in warnings.prefix(20) { reporter.report(.warning(warning)) }
            if warnings.count > 20 { reporter.report(.warning("\(warnings.count - 20) more; --json lists all")) }
            return Message(
                (dryRun ? "dry run: " : "")
                    + "\(summary.createdCount) created, \(summary.changedCount) changed, \(summary.unchangedCount) unchanged\n"
                    + table.columnSummary,
                [
                    "created": summary.createdCount, "changed": summary.changedCount,
                    "unchanged": summary.unchangedCount,
                    "dryRun": dryRun, "warnings": warnings, "columns": table.columnSummary,
                ]
            )
        }
    }
}

struct StockExportCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export",
        abstract: "Print all quantities as CSV.",
        discussion: """
            Prints sku,location,quantity with the units on hand, as `redlock stock import` reads it. Names that a \
            spreadsheet would evaluate get a leading apostrophe. Read-only.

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
            try await OpenStock(settings).use { inventory in
                try StandardOutput.writeResult(StockCSV.header)
                try await inventory.forEachPageOfLevels {
                    try StandardOutput.writeResult($0.map(StockCSV.row).joined(separator: "\n"))
                }
            }
            return ExitStatus.success
        }
    }
}
