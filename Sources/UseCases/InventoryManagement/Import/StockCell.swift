// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// Parsing and escaping of the numbers and names in spreadsheet cells.
enum StockCell {
    static let decimalMarkRemedy: String = "--decimal-mark point or comma"

    /// Parses a whole number; without a decimal mark, it rejects text whose value depends on the mark.
    static func number(_ text: String, _ decimalMark: StockCSV.DecimalMark?) throws(StockError) -> Int {
        if let number = Int(text) { return try number.validatedQuantity() }
        let marks: [StockCSV.DecimalMark] = decimalMark.map { [$0] } ?? [.point, .comma]
        let values = Set(marks.compactMap { value(of: text, decimalMark: $0 == .point ? "." : ",") })
        guard values.count < 2 else {
            throw .invalid("the quantity \(text) is ambiguous: pass \(decimalMarkRemedy)")
        }
        guard let number = values.first.flatMap(Int.init(exactly:)) else {
            throw .invalid("the quantity \"\(text.printable(limit: 40))\" is not a whole number")
        }
        return try number.validatedQuantity()
    }

    private static func value(of text: String, decimalMark: Character) -> Double? {
        let parts = text.split(separator: decimalMark, maxSplits: 1, omittingEmptySubsequences: false)
        let groups = parts[0].split(omittingEmptySubsequences: false) { $0.isWhitespace || ".,'’".contains($0) }
        let isGrouped =
            (1..<1_000).contains(Int(groups[0])?.magnitude ?? 0) && groups.dropFirst().allSatisfy { $0.count == 3 }
        let plain = ([groups.joined()[...]] + parts.dropFirst()).joined(separator: ".")
        // A number such as 1.2E+05 may have been rounded.
        let terms = plain.split { "eE".contains($0) }
        guard groups.count == 1 || isGrouped, plain.allSatisfy({ $0.isNumber || "+-.eE".contains($0) }),
            terms.count != 2 || terms[0].count(where: \.isNumber) > Int(terms[1]) ?? .max
        else { return nil }
        return Double(plain)
    }

    /// Rejects a name that is blank, or was corrupted by a wrong encoding or a spreadsheet.
    static func validate(name: String, as role: String) throws(StockError) {
        if name.isEmpty { throw .invalid("its \(role) is blank") }
        if name.unicodeScalars.contains("\u{FFFD}") {
            throw .invalid("it is not UTF-8; save the file as \"CSV UTF-8\"")
        }
        let isError = name.hasPrefix("#") && (["#N/A", "#NAME?"].contains(name) || name.hasSuffix("!"))
        let isRounded = name.utf8.contains(UInt8(ascii: "+")) && name.wholeMatch(of: /[\d.,]+[eE]\+\d+/) != nil
        guard isError || isRounded else { return }
        throw .invalid("a spreadsheet has made its \(role) \(name.printable(limit: 40)); open the column as text")
    }

    private static func needsEscape(_ first: Unicode.Scalar?) -> Bool {
        first.map("=+-@'＝＋－＠".unicodeScalars.contains) ?? false
    }

    static func escaped(_ name: String) -> String {
        let text = needsEscape(name.unicodeScalars.first { !$0.properties.isWhitespace }) ? "'" + name : name
        guard text.utf8.contains(where: ",;|\"\t\r\n".utf8.contains) else { return text }
        return "\"" + text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }

    static func unescaped(_ text: String) -> String {
        text.utf8.first == UInt8(ascii: "'") && needsEscape(text.unicodeScalars.dropFirst().first)
            ? String(text.unicodeScalars.dropFirst()) : text
    }
}

extension StockError {
    static func invalid(_ message: String) -> StockError { StockError(.invalidArgument, reasons: [message]) }
}

extension [String] {
    /// The first 20 elements, followed by a count of the omitted ones.
    var truncatedForDisplay: [String] { prefix(20) + (count > 20 ? ["… and \(count - 20) more"] : []) }
}
