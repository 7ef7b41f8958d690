// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import InventoryManagement
import Redlock

/// A CSV file of quantities that a command has read, and whose problems it reports in one message.
struct StockFile: Sendable {
    let table: StockCSV
    private let declarations: StockFileOptions
    private let refusal: Refusal

    private struct Refusal: Sendable {
        let summary: String
        let output: OutputOptions

        /// In text output, every reason except the last is first printed on its own line.
        func failure(_ reasons: [String], conflict: StockError.Code? = nil) -> CommandFailure {
            let exitCode: Int32 = conflict.map(ExitStatus.code(for:)) ?? ExitStatus.usage
            var lines: [String] = reasons.flatMap { $0.split(separator: "\n").map(String.init) }
            if !output.json {
                let reporter: Reporter = output.reporter(resource: nil)
                for line in lines.dropLast() { reporter.report(.error(CommandFailure(exitCode: exitCode, line))) }
                lines = lines.suffix(1)
            }
            return CommandFailure(
                exitCode: exitCode,
                code: conflict?.description,
                "\(summary): \(lines.joined(separator: "; "))"
            )
        }
    }

    /// - Parameter path: The file, or `-` for standard input.
    init(
        _ path: String,
        at location: String?,
        _ declarations: StockFileOptions,
        isDelivery: Bool,
        _ output: OutputOptions
    )
        throws
    {
        self.declarations = declarations
        let refusal: Refusal = Refusal(
            summary: "\(path) was not \(isDelivery ? "received" : "imported")",
            output: output
        )
        self.refusal = refusal
        var options: StockCSV.Options = StockCSV.Options(location: location)
        options.skuColumn = declarations.skuColumn
        options.quantityColumn = declarations.quantityColumn
        options.locationColumn = declarations.locationColumn
        options.duplicates = declarations.duplicates ?? .refuse
        options.skipsInvalidRows = declarations.skipInvalid
        options.decimalMark = declarations.decimalMark
        options.isDelivery = isDelivery
        do {
            // Read before showing progress: the writer of a pipe may prompt on the terminal, and the progress line
            // would erase its prompt.
            let bytes: [UInt8] = try SettingsFile.contents(path: path == "-" ? "/dev/stdin" : path, mebibytes: 256)
            table = try waitForResult { [options] in
                try await ProgressLine(output).during("reading the rows") {
                    try StockCSV(validRowsOf: bytes, options: options)
                }
            }
        } catch {
            throw refusal.failure(["\(error)"])
        }
    }

    /// Returns the problems of the file itself, and that it names no location although the store has some.
    func problems(beside inventory: Inventory) async throws -> [String] {
        guard table.usesDefaultLocation, let other = try await inventory.location(otherThan: StockCSV.defaultLocation)
        else { return table.rejectionMessages }
        return table.rejectionMessages + [
            "it names no location, and the store has \(other): pass --at LOCATION or --location-column NAME"
        ]
    }

    /// Returns the problems with new SKUs and locations, including those of invalid rows.
    func undeclaredNames(in inventory: Inventory) async throws -> [String] {
        try await inventory.undeclaredNames(
            in: table.quantities + table.unreadEntries,
            newLocations: declarations.newLocation + (table.usesDefaultLocation ? [StockCSV.defaultLocation] : []),
            allowsNewSKUs: declarations.newSkus
        )
    }

    /// Returns the error that refuses the file.
    ///
    /// - Parameter conflict: The code if the file is valid, but disagrees with the store.
    func failure(_ reasons: [String], conflict: StockError.Code? = nil) -> CommandFailure {
        refusal.failure(reasons, conflict: conflict)
    }

    /// Prints the file's warnings and some others, and returns them all.
    func reportWarnings(and others: [String] = []) -> [String] {
        let reporter: Reporter = refusal.output.reporter(resource: nil)
        let warnings: [String] = table.warnings + others
        for warning in warnings.prefix(20) { reporter.report(.warning(warning)) }
        if warnings.count > 20 { reporter.report(.warning("\(warnings.count - 20) more; --json lists all")) }
        return warnings
    }
}
