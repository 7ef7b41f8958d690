// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// Numbers and names as spreadsheets write them.
enum StockCell {
    private static let totalLabels: Set<String> = [
        "total", "totals", "subtotal", "subtotals", "grand total", "total units", "total stock", "all locations",
        "summe", "gesamt", "gesamtsumme", "zwischensumme", "gesamtergebnis",
    ]

    /// Accepts the forms that mean the same whole number in every locale.
    static func number(_ text: String) throws(StockError) -> Int {
        if let number = Int(text) { return number }
        let parts: [Substring] = text.split { "eE".contains($0) }
        if parts.count == 2, let exponent = Int(parts[1]),
            let value = Double(String(text.map { $0 == "," ? "." : $0 })), let number = Int(exactly: value)
        {
            guard parts[0].count(where: \.isNumber) > exponent else {
                throw .invalid("the quantity \(text) may be rounded; write all its digits")
            }
            return number
        }
        var groups: [Substring] = text.split(omittingEmptySubsequences: false) { !$0.isNumber && $0 != "-" }
        var marks: [Character] = Array(text.filter { !$0.isNumber && $0 != "-" })
        if let mark = marks.last, ".,".contains(mark), !marks.dropLast().contains(mark), let fraction = groups.popLast()
        {
            if marks.count == 1, fraction.count == 3, groups[0] != "0", groups[0].count(where: \.isNumber) < 4 {
                throw .invalid("the quantity \(text) is ambiguous; write it without a separator")
            }
            marks.removeLast()
            if fraction.contains(where: { $0 != "0" }) { groups = [] }
        }
        guard marks.allSatisfy({ $0 == marks[0] && ($0.isWhitespace || ".,'’".contains($0)) }),
            groups.dropFirst().allSatisfy({ $0.count == 3 }), let number = Int(groups.joined())
        else {
            throw .invalid("the quantity \"\(text.printable(limit: 40))\" is not a whole number")
        }
        return number
    }

    private static func needsEscape(_ first: Unicode.Scalar?) -> Bool {
        first.map("=+-@'＝＋－＠".unicodeScalars.contains) ?? false
    }

    static func escaped(_ name: String) -> String {
        let text: String = needsEscape(name.unicodeScalars.first { !$0.properties.isWhitespace }) ? "'" + name : name
        guard text.utf8.contains(where: ",;|\"\t\r\n".utf8.contains) else { return text }
        return "\"" + text.unicodeScalars.map { $0 == "\"" ? "\"\"" : String($0) }.joined() + "\""
    }

    static func unescaped(_ text: String) -> String {
        text.utf8.first == UInt8(ascii: "'") && needsEscape(text.unicodeScalars.dropFirst().first)
            ? String(text.unicodeScalars.dropFirst()) : text
    }

    /// Whether a spreadsheet has rounded a long number, as in `4.00638E+12`.
    static func isScientific(_ text: String) -> Bool {
        guard let plus = text.utf8.firstIndex(of: UInt8(ascii: "+")), "eE".contains(text[..<plus].last ?? " ") else {
            return false
        }
        return Double(String(text.map { $0 == "," ? "." : $0 })) != nil
    }

    /// - Parameter includingVariants: also matches labels that could be a name, such as `Mugs Total`.
    static func isTotal(_ label: String, includingVariants: Bool) -> Bool {
        guard label.utf8.last ?? 0 > UInt8(ascii: "9") else { return false }
        let words: [Substring] = label.lowercased().split { $0.isWhitespace || $0 == ":" }
        let phrase: String = words.joined(separator: " ")
        return totalLabels.contains(phrase)
            || includingVariants && (phrase == "sum" || words.last == "total")
    }

    /// Whether any word labels a total, as in `Total (all stores)`.
    static func mentionsTotal(_ label: String) -> Bool {
        isTotal(label, includingVariants: true)
            || label.split { !$0.isLetter }.contains { isTotal(String($0), includingVariants: false) }
    }

    /// Whether a failed formula has left this text, such as `#REF!`.
    static func isError(_ text: String) -> Bool {
        text.hasPrefix("#") && (["#N/A", "#NAME?"].contains(text) || text.hasSuffix("!"))
    }
}

extension StockError {
    static func invalid(_ message: String) -> StockError { StockError(.invalidArgument, message) }
}
