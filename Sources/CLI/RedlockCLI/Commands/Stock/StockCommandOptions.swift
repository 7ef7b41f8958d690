// SPDX-License-Identifier: Apache-2.0

import ArgumentParser
import CommandSupport
import Foundation
import InventoryManagement

/// Where the stock is.
struct StockStoreOptions: ParsableArguments {
    @Option(
        name: .long,
        parsing: .unconditional,
        help: ArgumentHelp(
            "The stock database: postgresql://… or sqlite:PATH.",
            discussion: """
                Default: REDLOCK_STOCK, then "stock" in the configuration file. Put a URL with a password there, and not on the command line.
                """,
            valueName: "url"
        )
    )
    var store: String?

    func validate() throws {
        try StoreURL.requireNoPassword(in: store, of: .stock)
    }

    /// What this option says, for `Settings`.
    var partialSettings: PartialSettings { PartialSettings(stock: store) }
}

/// What the commands about the stock have in common that need its database alone.
struct StockCommandOptions: ParsableArguments {
    @OptionGroup var stock: StockStoreOptions

    @OptionGroup var command: ConfiguredCommandOptions

    /// Opens the stock for the body, which a signal cancels, and prints what the body found or did.
    ///
    /// - Parameters:
    ///   - isNew: whether its tables are made if they are not there.
    ///   - body: answers the same for people and for programs.
    func run(
        isNew: Bool = false,
        _ body: @escaping @Sendable (OpenStock) async throws -> any View
    ) throws -> Never {
        try command.printAnswer(with: stock.partialSettings) { try await body(try await OpenStock($0, isNew: isNew)) }
    }
}

/// The key with which a change is applied once, however often its command is repeated.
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
        transform: MomentArgument.option
    )
    var created: Date?

    func validate() throws {
        guard let created, created > Date() else { return }
        throw ValidationError("--created is in the future; give the time of the first request")
    }

    var requestKey: IdempotencyKey { IdempotencyKey(key, created: created ?? Date()) }
}

/// Numbers of units as operators write them.
enum UnitsArgument {
    /// As many as the stock takes in one request.
    private static let maximum = 1_000_000_000_000

    /// For `@Argument(transform:)` and `@Option(transform:)`.
    static func option(_ text: String) throws -> Int {
        guard let number = Int(text), (0...maximum).contains(number) else {
            throw ValidationError("\"\(text)\" is not a quantity; it must be an integer from 0 to \(maximum)")
        }
        return number
    }

    /// A number with its sign, of units that came or went.
    static func change(_ text: String) throws -> Int {
        // Without a sign, 1 could be meant as one unit that is gone.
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

    /// Joins long runs of operands with NUL, which no argument contains, because ArgumentParser is quadratic in their number.
    static func packed(_ arguments: [String]) -> [String] {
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
        return try stride(from: 0, to: words.count, by: 2).map { place in
            StockLine(words[place], try UnitsArgument.option(words[place + 1]))
        }
    }

}
