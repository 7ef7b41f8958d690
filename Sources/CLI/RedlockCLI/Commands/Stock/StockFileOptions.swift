// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import InventoryManagement
import Redlock

/// The options that declare how a CSV file of quantities is read, and which of its names are new.
struct StockFileOptions: ParsableArguments {
    static let title: String = "File options"

    @Option(name: .long, parsing: .unconditional, help: ArgumentHelp("The column of the SKUs.", valueName: "header"))
    var skuColumn: String?

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp("The column of the quantities.", valueName: "header")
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

    @Option(
        name: .long,
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp("Create this location; repeat it for several.", valueName: "location")
    )
    var newLocation: [String] = []

    @Flag(help: "Create the SKUs that the store does not have; an empty store needs no option.")
    var newSkus: Bool = false

    @Option(
        name: .long,
        help: ArgumentHelp("point reads 1,250 as 1250; comma reads 1.250 so.", valueName: "mark"),
        transform: choice(of: ["point": StockCSV.DecimalMark.point, "comma": .comma])
    )
    var decimalMark: StockCSV.DecimalMark?

    @Flag(help: "Skip invalid rows with a warning.")
    var skipInvalid: Bool = false
}
