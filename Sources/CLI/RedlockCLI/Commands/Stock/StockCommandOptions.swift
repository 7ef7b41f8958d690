// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import InventoryManagement

/// The option that selects the stock database.
struct StockStoreOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The stock database: postgresql://… or sqlite:PATH.",
            discussion: """
                Default: REDLOCK_STOCK, then "stock" in the configuration file, then REDLOCK_STORE. Put a URL with a password there, and not on the command line.
                """,
            valueName: "url"
        )
    )
    var store: String?

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .stock)
    }

    var partialSettings: PartialSettings { PartialSettings(stock: store) }
}

/// The options shared by the `redlock stock` subcommands that need no lock servers.
struct StockCommandOptions: ParsableArguments {
    @OptionGroup var stock: StockStoreOptions

    @OptionGroup var command: ConfiguredCommandOptions

    /// Opens the inventory, runs the body until it returns or a signal cancels it, and prints its result.
    ///
    /// - Parameters:
    ///   - isNew: whether to create missing tables.
    ///   - isReadOnly: whether the body adds no keys or holds; otherwise old ones are purged, as a service would.
    ///   - body: returns the result, which is printed as text or JSON.
    func run(
        isNew: Bool = false,
        isReadOnly: Bool = false,
        _ body: @escaping @Sendable (OpenStock) async throws -> any View
    ) throws -> Never {
        try command.printResult(with: stock.partialSettings) { settings in
            let stock: OpenStock = try await OpenStock(settings, isNew: isNew)
            let result: any View = try await body(stock)
            do {
                if !isReadOnly { try await stock.withInventory { try await $0.purgeKeysIfOverdue() } }
            } catch {
                // The request itself has succeeded.
                command.output.reporter(resource: nil).report(.warning("old keys were not purged: \(error)"))
            }
            return result
        }
    }
}

/// The options for the idempotency key, which ensures that a repeated command is applied only once.
struct StockKeyOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "An idempotency key, such as a delivery or order number.",
            discussion: "A repeated command is applied once.",
            valueName: "name"
        )
    )
    var key: String

    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The time of the first request: 2026-12-18, or an age such as 2d. (default: now)",
            discussion: """
                Keys are purged after 30 days by default. With this time, a later retry is refused instead of applied \
                again.
                """,
            valueName: "time"
        ),
        transform: TimeArgument.option
    )
    var created: Date?

    func validate() throws {
        guard let created, created > Date() else { return }
        throw ValidationError("--created is in the future; give the time of the first request")
    }

    var requestKey: IdempotencyKey { IdempotencyKey(key, created: created ?? Date()) }
}

/// Parsers for stock quantities on the command line.
enum QuantityArgument {
    /// The largest quantity that the inventory accepts in one request.
    private static let maximum = 1_000_000_000_000

    /// Parses a non-negative quantity, for `@Argument(transform:)` and `@Option(transform:)`.
    static func option(_ text: String) throws -> Int {
        guard let number = Int(text), (0...maximum).contains(number) else {
            throw ValidationError("\"\(text)\" is not a quantity; it must be an integer from 0 to \(maximum)")
        }
        return number
    }

    /// Parses a non-zero change of quantity with an explicit sign.
    static func change(_ text: String) throws -> Int {
        // The sign is required, because a plain 1 could mean one unit found or one unit lost.
        let isSigned = text.first.map { "+-".contains($0) } ?? false
        guard isSigned, let number = Int(text), number != 0, number.magnitude <= maximum else {
            throw ValidationError("\"\(text)\" is not a quantity change; write +3 or -3")
        }
        return number
    }
}

struct StockLinesArgument: ParsableArguments {
    @Argument(
        help: ArgumentHelp("Pairs of SKU and quantity.", valueName: "sku number")
    )
    var words: [String] = []

    func validate() throws { _ = try lines() }

    /// Joins long runs of operands into one argument, because ArgumentParser takes quadratic time in their number.
    ///
    /// The separator is NUL, which no argument can contain.
    static func packingOperands(_ arguments: [String]) -> [String] {
        guard
            ["reserve", "commit", "split", "refund", "transfer"].contains(where: {
                arguments.starts(with: ["stock", $0])
            })
        else {
            return arguments
        }
        var length: Int = 0
        return arguments.reduce(into: []) { packed, word in
            length = word.hasPrefix("-") ? 0 : length + 1
            if length > 64 { packed[packed.count - 1] += "\0" + word } else { packed.append(word) }
        }
    }

    func lines() throws -> [StockLine] {
        let words: [String] = words.flatMap {
            $0.split(separator: "\0", omittingEmptySubsequences: false).map(String.init)
        }
        guard words.count.isMultiple(of: 2) else {
            throw ValidationError(
                "\"\(words[words.count - 1])\" has no quantity; write the SKU and the number of units"
            )
        }
        return try stride(from: 0, to: words.count, by: 2).map { index in
            StockLine(words[index], try QuantityArgument.option(words[index + 1]))
        }
    }

}
