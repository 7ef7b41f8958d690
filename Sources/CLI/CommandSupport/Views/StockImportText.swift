// SPDX-License-Identifier: Apache-2.0

import InventoryManagement

/// The result of `redlock stock import`, as text and as JSON.
package struct StockImportText: View {
    private let plan: StockImport
    private let columns: String
    private let warnings: [String]
    private let isDryRun: Bool

    package init(plan: StockImport, columns: String, warnings: [String], isDryRun: Bool) {
        self.plan = plan
        self.columns = columns
        self.warnings = warnings
        self.isDryRun = isDryRun
    }

    /// Returns a line for each row of a plan, below their titles.
    package static func table(of plan: StockImport) -> [String] {
        let rows: [[String]] = plan.rows.map { row in
            [
                Reporter.sanitized(row.entry.sku), Reporter.sanitized(row.entry.location),
                row.onHand.map(String.init) ?? "-",
                String(row.entry.quantity), row.outcome == .notApplied ? "not applied" : row.outcome.rawValue,
            ]
        }
        return ([["SKU", "LOCATION", "ON HAND", "FILE", "OUTCOME"]] + rows).linesInColumns
    }

    package var lines: [String] {
        let counts: String =
            "\(plan.createdCount) created, \(plan.changedCount) changed, \(plan.unchangedCount) unchanged"
            + (plan.notAppliedCount == 0 ? "" : ", \(plan.notAppliedCount) not applied, as the stock has moved since")
        return isDryRun ? ["dry run: " + counts, columns] + Self.table(of: plan) : [counts, columns]
    }

    package var json: JSONObject {
        let summary: JSONObject = [
            "created": plan.createdCount, "changed": plan.changedCount, "unchanged": plan.unchangedCount,
            "notApplied": plan.notAppliedCount, "dryRun": isDryRun, "warnings": warnings, "columns": columns,
        ]
        guard isDryRun else { return summary }
        let rows: [JSONObject] = plan.rows.map {
            [
                "sku": $0.entry.sku, "location": $0.entry.location, "quantity": $0.entry.quantity, "onHand": $0.onHand,
                "outcome": $0.outcome.rawValue,
            ]
        }
        return summary + ["rows": rows]
    }
}
