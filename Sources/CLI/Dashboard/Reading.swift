// SPDX-License-Identifier: Apache-2.0

import CommandSupport
import Foundation

/// The result of polling one part of the dashboard.
struct Reading: Sendable {
    /// A panel, and the name of the store from which it was read.
    struct Item: Sendable {
        var store: String?
        let panel: any Panel
    }

    let part: Part
    /// A sequence number, which is higher for a reading that started later.
    let number: Int
    let time: Date
    var items: [Item] = []
    /// The reads that failed, with their reasons.
    var failures: [(store: String?, reason: String)] = []

    /// Whether the part was in use at the previous reading.
    var wasInUse: Bool = false

    /// The processor time that this process has used during the read, if it was measured.
    var processorTime: Duration = .zero

    /// The time after which this reading is stale.
    var expiry = Date.distantFuture

    var isInUse: Bool { !items.isEmpty || wasInUse && !failures.isEmpty }
    var isStale: Bool { Date() > expiry }
    /// Whether the reading is fresh and all of the part could be read.
    var isComplete: Bool { failures.isEmpty && !isStale && items.allSatisfy(\.panel.isComplete) }

    var hasOutage: Bool { !failures.isEmpty || items.contains { ($0.panel as? StorePanel)?.isResponding == false } }

    var alerts: [Alert] {
        let age = Alert(
            severity: .failure,
            subject: "age",
            text: "\(part.title) cannot be read now: the data shown is stale"
        )
        let unread = failures.map { store, reason in
            let text = "\(part.title)\(store.map { " in \($0)" } ?? "") cannot be read: \(reason)"
            return Alert(
                severity: .failure,
                subject: "unread \(store ?? "")",
                text: text,
                cause: store.map(Alert.Service.store) ?? .locks
            )
        }
        return (isStale ? [age] : []) + unread
            + items.flatMap { item in
                item.panel.alerts.map { alert in
                    var alert = alert
                    alert.subject = [item.store ?? "", item.panel.name ?? "", alert.subject].joined(separator: "\n")
                    return alert
                }
            }
    }

    var headline: String {
        if !isComplete { return "cannot be read" }
        guard let first = items.first else { return "none" }
        return items.count == 1 ? first.panel.headline : items.count.counting(part.panelNoun)
    }

    /// Returns the panel with the given name and store, for example to carry its state into the next reading.
    func panel<Kind: Panel>(named name: String?, in store: String? = nil) -> Kind? {
        items.first { $0.store == store && $0.panel.name == name }?.panel as? Kind
    }
}
