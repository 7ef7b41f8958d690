// SPDX-License-Identifier: Apache-2.0

import Foundation
import HTMLMarkup

/// The parts of the page, in their order.
enum Part: String, CaseIterable, Sendable {
    case servers, locks, elections, schedules, pools, sagas, stock, sessions, stores

    var title: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }

    /// What one of its panels is about.
    var nounOfPanel: String {
        switch self {
        case .elections: "election"
        case .schedules: "scheduler"
        case .pools: "pool"
        case .servers, .locks, .sagas, .stock, .sessions, .stores: "store"
        }
    }

    /// What a visitor is told where there is nothing to show.
    var absence: String {
        switch self {
        case .servers, .locks: "Nothing could be read."
        case .elections: "No candidate campaigns. Start one with `redlock elect`."
        case .schedules: "No store has scheduled tasks."
        case .pools: "No store has a pool."
        case .sagas: "No store has a log of sagas."
        case .stock: "No store has a stock."
        case .sessions: "No store has sessions."
        case .stores: "No store is named. Give `redlock serve` the option `--store` to see the use cases."
        }
    }
}

/// One thing that a part shows, as it was at one moment: the nodes, an election, a scheduler, a pool.
protocol Panel: Sendable {
    /// Its name among the others of its part; nil if a store has only one.
    var name: String? { get }
    /// How it is, in a few words.
    var headline: String { get }
    var troubles: [Trouble] { get }
    /// What processes do in it, each as a sentence: the journal tells when they begin and end.
    var roles: Set<String> { get }
    var json: JSONLine { get }
    var gauges: [Gauge] { get }
    func markup(for viewer: Viewer) -> Markup
}

extension Panel {
    var name: String? { nil }
    var troubles: [Trouble] { [] }
    var roles: Set<String> { [] }
}

/// What needs an operator.
struct Trouble: Hashable, Sendable {
    enum Severity: String, Sendable {
        /// Work goes on, with less reserve.
        case warning
        /// Work stands still, or may go wrong.
        case failure
    }

    let severity: Severity
    /// The same for as long as the trouble lasts, while its text may change.
    var subject: String
    let text: String
}

/// A number for monitoring.
struct Gauge: Sendable {
    /// Without `redlock_` in front.
    let name: String
    let help: String
    var labels: [(name: String, value: String)]
    let value: Double

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ value: Double) {
        (self.name, self.help, self.labels, self.value) = (name, help, labels.map { ($0.key, $0.value) }, value)
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ count: Int) {
        self.init(name, help, labels, Double(count))
    }

    init(_ name: String, _ help: String, _ labels: KeyValuePairs<String, String> = [:], _ isTrue: Bool) {
        self.init(name, help, labels, isTrue ? 1 : 0)
    }
}

/// What was found of a part at one moment.
struct Reading: Sendable {
    /// A panel, and the store that it is from.
    struct Item: Sendable {
        var store: String?
        let panel: any Panel
    }

    let part: Part
    /// Higher for a reading that began later.
    let number: Int
    let time: Date
    var items: [Item] = []
    /// What could not be read, and why.
    var failures: [(store: String?, reason: String)] = []

    var troubles: [Trouble] {
        let unread = failures.map { store, reason in
            let text = "\(part.title)\(store.map { " in \($0)" } ?? "") cannot be read: \(reason)"
            return Trouble(severity: .failure, subject: "unread \(store ?? "")", text: text)
        }
        return unread
            + items.flatMap { item in
                item.panel.troubles.map { trouble in
                    var trouble = trouble
                    trouble.subject = [item.store ?? "", item.panel.name ?? "", trouble.subject].joined(separator: "\n")
                    return trouble
                }
            }
    }

    var headline: String {
        if !failures.isEmpty { return "cannot be read" }
        guard let first = items.first else { return "none" }
        return items.count == 1 ? first.panel.headline : items.count.counting(part.nounOfPanel)
    }

    /// The panel of a former reading, for what goes on from it.
    func panel<Kind: Panel>(named name: String?, in store: String? = nil) -> Kind? {
        items.first { $0.store == store && $0.panel.name == name }?.panel as? Kind
    }
}

extension Int {
    /// `1 lock`, `2 locks`.
    func counting(_ singular: String, _ plural: String? = nil) -> String {
        "\(grouped) " + (self == 1 ? singular : plural ?? singular + "s")
    }

    /// `10,000`.
    var grouped: String {
        let digits = String(magnitude)
        let text = digits.enumerated().map { $0 > 0 && (digits.count - $0) % 3 == 0 ? ",\($1)" : "\($1)" }.joined()
        return self < 0 ? "-" + text : text
    }
}
