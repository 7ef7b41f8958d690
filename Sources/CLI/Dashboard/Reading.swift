// SPDX-License-Identifier: Apache-2.0

import Foundation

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

    /// Whether the part was in use at the previous reading.
    var wasInUse: Bool = false

    /// By when the next reading must be there.
    var expiry = Date.distantFuture

    var isInUse: Bool { !items.isEmpty || wasInUse && !failures.isEmpty }
    var isStale: Bool { Date() > expiry }
    /// Whether it shows all of the part as it is now.
    var isComplete: Bool { failures.isEmpty && !isStale && items.allSatisfy(\.panel.isComplete) }

    var hasMetOutage: Bool { !failures.isEmpty || items.contains { ($0.panel as? StorePanel)?.answers == false } }

    var troubles: [Trouble] {
        let age = Trouble(
            severity: .failure,
            subject: "age",
            text: "\(part.title) cannot be read now: the data shown is stale"
        )
        let unread = failures.map { store, reason in
            let text = "\(part.title)\(store.map { " in \($0)" } ?? "") cannot be read: \(reason)"
            return Trouble(
                severity: .failure,
                subject: "unread \(store ?? "")",
                text: text,
                cause: store.map(Trouble.Service.store) ?? .locks
            )
        }
        return (isStale ? [age] : []) + unread
            + items.flatMap { item in
                item.panel.troubles.map { trouble in
                    var trouble = trouble
                    trouble.subject = [item.store ?? "", item.panel.name ?? "", trouble.subject].joined(separator: "\n")
                    return trouble
                }
            }
    }

    var headline: String {
        if !isComplete { return "cannot be read" }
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
