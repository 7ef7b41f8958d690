// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import HTMLMarkup

/// The filters and permissions of one dashboard request.
struct ViewOptions: Sendable {
    /// The text that rows must contain, or empty to show all rows.
    var search = ""
    var mayAct = false
    /// Whether to list the locks that the use cases acquire internally.
    var showsInternalLocks: Bool = false

    /// The maximum number of rows in a list, which keeps the page fast and readable.
    static let maximumRows = 50

    /// Returns the rows to show, and a note if any were omitted.
    ///
    /// - Parameters:
    ///   - noun: the singular noun for a row, such as "lock".
    ///   - texts: returns the searchable fields of a row.
    func select<Row>(_ rows: [Row], _ noun: String, texts: (Row) -> [String?]) -> (shown: [Row], remark: Markup?) {
        let wanted = Array(search.lowercased().utf8)
        let found =
            wanted.isEmpty
            ? rows : rows.filter { texts($0).contains { $0?.lowercased().utf8.firstRange(of: wanted) != nil } }
        let shown = Array(found.prefix(Self.maximumRows))
        guard shown.count < rows.count else { return (shown, nil) }
        let matches =
            wanted.isEmpty
            ? "" : "\(found.count.withThousandsSeparators) of \(rows.count.counting(noun)) match “\(search)”. "
        let rest =
            found.count > shown.count
            ? "The first \(shown.count) of \(found.count.counting(noun)) are shown; search for the others." : ""
        return (shown, .note(matches + rest))
    }

    /// Returns a link to an action's confirmation page, or empty markup if the dashboard is read-only.
    func link(to action: Action) -> Markup {
        guard mayAct else { return "" }
        return .html(
            "<a class=\"action\" href=\"action?\(action.query)\" aria-label=\"\(action.title)\">\(action.kind.verb)…</a>"
        )
    }
}
