// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Logging
import Redlock
public import ServiceLifecycle

extension Inventory: Service {
    /// Expires holds, fills backorders and purges old keys until cancellation or graceful shutdown.
    ///
    /// Run it in at least one process; any number is safe. It expires holds and fills backorders within a second.
    /// Without it, holds expire only on demand.
    public func run() async throws {
        try await cancelWhenGracefulShutdown { [self] in try await runMaintenance() }
    }

    /// Runs the periodic maintenance of ``run()`` until the task is cancelled.
    package func runMaintenance() async throws {
        let expiry: PeriodicCleanup = PeriodicCleanup(of: "expired holds", every: .milliseconds(750), runtime, logger)
        let retention: PeriodicCleanup = PeriodicCleanup(
            of: "old keys and holds",
            every: min(configuration.keyLife / 30, .seconds(86_400)),
            startsNow: true,
            runtime,
            logger
        )
        await expiry.run {
            // Every decision releases expired holds.
            if try await hasExpiredHolds() { try await batcher.decide(StockNeeds()) { _ in } }
            try await fillBackorders()
            await retention.runIfDue { try await purgeKeys(olderThan: configuration.keyLife) }
        }
    }

    private func hasExpiredHolds() async throws -> Bool {
        try await StockError.translating { [database] in
            try await !database.read { transaction in
                try transaction.rows(
                    """
                    SELECT 1 AS found FROM stock_holds
                    WHERE state = 'active' AND expires_ms < (SELECT \(sql: transaction.dialect.clock)) LIMIT 1
                    """
                )
            }.isEmpty
        }
    }

    /// Fills the backorders of SKUs that have units on hand again.
    private func fillBackorders() async throws {
        let rows = try await StockError.translating { [database] in
            try await database.read {
                try $0.rows("SELECT DISTINCT sku FROM stock_levels WHERE backordered > 0 AND on_hand > safety_stock")
            }
        }
        let skus = Set(try rows.map { Name(try $0.get("sku")) })
        guard !skus.isEmpty else { return }
        _ = try await batcher.decide(StockNeeds(skus: skus, backordersOf: skus)) { $0.fillBackorders(of: skus) }
    }
}
