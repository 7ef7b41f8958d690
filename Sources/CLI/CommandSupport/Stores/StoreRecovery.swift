// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock
import ResourceAllocation
import SessionManagement
import TaskScheduling

/// The steps that make a restored store safe to use, for every module that it has.
package struct StoreRecovery: Sendable {
    /// What was done for one module, and what is left to the operator.
    package struct Entry: Sendable {
        package let store: String
        package let module: StoreContents
        /// The number of skipped runs, unclean units or deleted sessions.
        package let count: Int

        package var summary: String {
            switch module {
            case .ledger: "skipped \(count) runs; repeat the pauses and triggers since the backup"
            case .pools: "\(count) units are unclean; run their cleaners, or `redlock pool clean`"
            case .sessions: "deleted \(count) sessions, which signs their users out"
            case .stock: "replay the orders and deliveries since the backup, with their keys"
            case .sagas: "start the sagas since the backup again, with their IDs"
            case .barrier: "the steps since the backup are undone here; compare them with the saga log"
            }
        }
    }

    private let client: RedlockClient?
    private let poolConfiguration: ResourcePool.Configuration

    /// - Parameter client: The client of the lock servers, which only pools need.
    package init(client: RedlockClient?, poolConfiguration: ResourcePool.Configuration) {
        self.client = client
        self.poolConfiguration = poolConfiguration
    }

    package func run(on url: StoreURL) async throws -> [Entry] {
        try await url.withErrorContext {
            let connection: StoreConnection = try await url.connect()
            var entries: [Entry] = []
            for module in StoreContents.allCases where try await connection.hasAccessible(module) {
                entries.append(
                    Entry(store: url.description, module: module, count: try await recover(module, in: connection))
                )
            }
            return entries
        }
    }

    private func recover(_ module: StoreContents, in connection: StoreConnection) async throws -> Int {
        var count: Int = 0
        switch (module, connection) {
        case (.ledger, _):
            let ledger: ScheduleLedger = try await connection.ledger()
            for scheduler in try await ledger.schedulers() {
                count += try await ledger.afterRestore(scheduler).values.reduce(0, +)
            }
        case (.pools, .sql(let database)):
            for name in try await ResourcePool.names(in: database) {
                guard let client else {
                    throw UsageError("the store has pools, which need the lock servers: set REDLOCK_REDIS")
                }
                let pool: ResourcePool = try await ResourcePool(
                    name,
                    in: database,
                    redlock: client,
                    configuration: poolConfiguration
                )
                try await pool.distrust(because: "the database was restored")
                count += try await pool.unitCount()
            }
        case (.sessions, _): count = try await SessionStore.deleteAll(in: connection)
        default: break
        }
        return count
    }
}
