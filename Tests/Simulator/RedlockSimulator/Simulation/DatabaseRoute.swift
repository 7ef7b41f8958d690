// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import RedlockSimulation

/// The way of one process to a database on a host that others reach through a network.
struct DatabaseRoute: SQLDatabase {
    let host: UnreliableHost
    let database: any SQLDatabase
    let process: SimulatedProcess
    /// Ends the process.
    let die: @Sendable () -> Void
    /// Looks at what was written.
    let audit: @Sendable () async throws -> Void
    /// Is told what the database refused: the module should not have asked for it.
    let refused: @Sendable (StorageError) -> Void

    var dialect: SQLDialect { database.dialect }
    var tokenTable: FencedTokenTable { database.tokenTable }

    func transaction<Value: Sendable>(
        _ access: SQLAccess,
        by deadline: TransactionDeadline?,
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try Task.checkCancellation()
        // The dead ask nothing.
        guard !process.isDead else { throw StorageError(.refused, "the process is dead") }
        return try await host.carryOut(for: process, die: die) {
            do {
                let value = try await database.transaction(access, by: deadline, body)
                if access == .writing { try await audit() }
                return value
            } catch let error as StorageError where error.code == .refused {
                refused(error)
                throw error
            }
        }
    }

    func changes(of topic: String) -> AsyncStream<Void> { AsyncStream { $0.finish() } }
}
