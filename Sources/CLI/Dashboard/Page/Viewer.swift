// SPDX-License-Identifier: Apache-2.0

import HTMLMarkup

/// What one visitor has asked for, and may do.
struct Viewer: Sendable {
    /// What rows must contain; empty for all.
    var search = ""
    var mayAct = false
    /// Whether to list the locks that the use cases take for themselves.
    var showsInternalLocks: Bool = false

    /// So many rows a list has at most: a page with thousands is neither fast nor read.
    static let mostRows = 50

    /// The rows to show, and a remark if there are more.
    ///
    /// - Parameters:
    ///   - noun: what one row is.
    ///   - texts: where the search looks.
    func select<Row>(_ rows: [Row], _ noun: String, texts: (Row) -> [String?]) -> (shown: [Row], remark: Markup?) {
        let wanted = Array(search.lowercased().utf8)
        let found =
            wanted.isEmpty
            ? rows : rows.filter { texts($0).contains { $0?.lowercased().utf8.firstRange(of: wanted) != nil } }
        let shown = Array(found.prefix(Self.mostRows))
        guard shown.count < rows.count else { return (shown, nil) }
        let matches = wanted.isEmpty ? "" : "\(found.count.grouped) of \(rows.count.counting(noun)) match “\(search)”. "
        let rest =
            found.count > shown.count
            ? "The first \(shown.count) of \(found.count.counting(noun)) are shown; search for the others." : ""
        return (shown, .note(matches + rest))
    }

    /// A link to the question about an action; nothing on a page that only reads.
    func link(to action: Action) -> Markup {
        guard mayAct else { return "" }
        return .html(
            "<a class=\"action\" href=\"action?\(action.query)\" aria-label=\"\(action.title)\">\(action.kind.verb)…</a>"
        )
    }
}
