// SPDX-License-Identifier: Apache-2.0

import Foundation
import InventoryManagement

/// Which numbers of the stock do not agree, and what becomes of them, for people and as JSON.
package struct StockAuditText: View {
    package let audit: StockAudit
    /// How many of the levels that differed agree now; nil if none were to be repaired.
    package let repairedCount: Int?
    /// When they were looked at.
    package var time: Date

    package init(audit: StockAudit, repairedCount: Int?, time: Date = Date()) {
        self.audit = audit
        self.repairedCount = repairedCount
        self.time = time
    }

    /// The differences that are still there.
    package var remaining: [StockAudit.Entry] { repairedCount == audit.differences.count ? [] : audit.differences }

    /// One line for each number that differs, with what its repair does, in columns.
    package var lines: [String] {
        let differences = audit.differences
        guard !differences.isEmpty else {
            return ["all numbers agree with the holds and the history; levels compared: \(audit.entries.count)"]
        }
        let table = [["ARTICLE", "LOCATION", "FOUND", "REPAIR"]] + differences.flatMap(Self.rows(for:))
        return table.linesInColumns + (repairedCount.map { ["repaired: \($0) of \(differences.count) levels"] } ?? [])
    }

    package static func rows(for entry: StockAudit.Entry) -> [[String]] {
        let level = entry.level
        func row(_ kept: Int, _ found: Int, _ name: String, by source: String, repair: String) -> [String]? {
            guard kept != found else { return nil }
            let finding = "\(kept) \(name), \(found) by \(source)"
            return [level.sku, level.location, finding, repair].map(Reporter.inOneLine)
        }
        let (held, owed, missing) = (entry.heldByBuyers, entry.owedToBuyers, level.onHand - entry.moved)
        return [
            row(level.held, held, "held", by: "the holds", repair: "held becomes \(held)"),
            row(level.backordered, owed, "backordered", by: "the orders", repair: "backordered becomes \(owed)"),
            row(level.onHand, entry.moved, "on hand", by: "the history", repair: "the history gets \(missing.signed)"),
        ].compactMap { $0 }
    }

    /// What to do now; nil if all agree.
    package var advice: String? {
        guard !remaining.isEmpty else { return nil }
        let count = audit.differences.count
        guard let repairedCount else {
            return
                "the numbers of \(count) of \(audit.entries.count) levels do not agree with the holds or the history: "
                + "find out which other program writes these tables, then run `redlock stock audit --repair`"
        }
        return
            "\(count - repairedCount) of \(count) levels changed during the audit and were not repaired: run "
            + "it again"
    }

    /// The fields that the help of `redlock stock audit` names.
    package var json: JSONObject {
        [
            "timeMilliseconds": time,
            "levels": audit.entries.count,
            "repaired": repairedCount,
            "differences": audit.differences.map(Self.json(of:)),
        ]
    }

    private static func json(of entry: StockAudit.Entry) -> JSONObject {
        [
            "sku": entry.level.sku,
            "location": entry.level.location,
            "held": entry.level.held,
            "heldByBuyers": entry.heldByBuyers,
            "backordered": entry.level.backordered,
            "owedToBuyers": entry.owedToBuyers,
            "onHand": entry.level.onHand,
            "moved": entry.moved,
        ]
    }
}
