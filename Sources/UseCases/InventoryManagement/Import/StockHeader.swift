// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The titles of the columns of a stock file.
struct StockHeader {
    let titles: [String]
    /// The titles in lower case, without punctuation and spaces.
    let keys: [String]

    init(_ cells: [String]) {
        titles = cells
        keys = cells.map(Self.key)
    }

    /// Returns the key of a title; one of over 1 kB, as a line is with the wrong delimiter, matches only exactly.
    static func key(_ title: String) -> String {
        title.utf8.count > 1_024 ? title : title.lowercased().filter { $0.isLetter || $0.isNumber }
    }

    func find(_ wanted: String...) -> [Int] { keys.indices.filter { wanted.contains(keys[$0]) } }

    func has(_ wanted: String...) -> Bool { wanted.allSatisfy(keys.contains) }

    /// Returns the columns that match a user-supplied title; `Stock#2` selects the second column named `Stock`.
    func find(title: String) -> [Int] {
        let exact = titles.indices.filter { titles[$0] == title }
        guard exact.isEmpty else { return exact }
        if let mark = title.lastIndex(of: "#"), let number = Int(title[mark...].dropFirst()), number > 0 {
            return Array(find(title: String(title[..<mark])).dropFirst(number - 1).prefix(1))
        }
        return find(Self.key(title))
    }

    /// Returns the quoted titles of the columns, with a suffix such as `#2` on repeated titles.
    func quoted(_ columns: some Collection<Int>, separator: String = ", ") -> String {
        let names = columns.prefix(30).map { column in
            let number = titles[...column].count { $0 == titles[column] }
            return "\"\(titles[column].printable(limit: 60))\(number > 1 ? "#\(number)" : "")\""
        }
        return (names + (columns.count > 30 ? ["…"] : [])).joined(separator: separator)
    }

    /// Returns why the candidates for a role do not settle its column; nil if there is exactly one.
    func problem(with columns: [Int], for role: String) -> String? {
        guard columns.count != 1 else { return nil }
        let problem: String =
            columns.isEmpty
            ? "no \(role) column is among \(quoted(titles.indices))"
            : "the \(role) can be \(quoted(columns, separator: " or "))"
        return "\(problem): pass --\(role)-column NAME"
    }
}
