// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import InventoryManagement
import RedlockSimulation

/// The stock of a shop in a world: in SQLite, with the real statements, on a host that others reach through a network.
///
/// `@unchecked Sendable`: it is used on the thread of its world only.
final class SimulatedStock: @unchecked Sendable {
    let host: UnreliableHost
    let judge: StockJudge
    /// What the members serve buyers with, by their numbers.
    var shops: [Int: Inventory] = [:]
    private let database: any SQLDatabase
    /// Looks at the database itself, without a network.
    private let auditor: Inventory

    init(on host: UnreliableHost, judge: StockJudge) async throws {
        #if SQLite
            (self.host, self.judge) = (host, judge)
            database = try await SQLiteDatabase.inMemory { [unowned host] in host.nanoseconds / .millisecond }
            auditor = try await Inventory(database)
        #else
            preconditionFailure("worlds with a shop need the trait SQLite")
        #endif
    }

    /// What a process finds the stock through.
    ///
    /// - Parameter die: ends the process.
    func route(of process: SimulatedProcess, die: @escaping @Sendable () -> Void) -> some SQLDatabase {
        DatabaseRoute(
            host: host,
            database: database,
            process: process,
            die: die,
            audit: { try await self.audit() },
            refused: { self.judge.violated("only the database prevented a mistake: \($0)") }
        )
    }

    func level(of sku: String) async throws -> StockLevel? { try await auditor.levels(of: sku).first }

    /// Looks at the books, which must agree whenever something was written.
    private func audit() async throws {
        for entry in try await auditor.audit().differences { judge.found(entry) }
    }

    /// Looks at all that came and went, once buyers have come to an end.
    func judgeHistory() async throws {
        for sku in StockJudge.articles {
            judge.judge(try await auditor.history(of: sku, limit: .max), of: sku)
            if let level = try await level(of: sku), level.held != 0 {
                judge.violated("\(level.held) \(sku) are held for no buyer")
            }
        }
        judge.judgeOrders()
    }
}
