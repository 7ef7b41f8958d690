// SPDX-License-Identifier: Apache-2.0

import RedlockSupport

/// The comparison of a token, as the first step of a transaction.
struct FencedAdmission: Sendable {
    private let resources: [FencedResource]
    private let token: FencingToken
    private let placement: TokenPlacement
    private let table: FencedTokenTable

    init(_ grant: some FencedGrant, tokens: TokenPlacement, table: FencedTokenTable) {
        // In one order for all, so that two grants of the same resources cannot wait for each other.
        resources = grant.fencedResources.sorted { $0.storageKey.utf8.lexicographicallyPrecedes($1.storageKey.utf8) }
        token = grant.fencingToken
        placement = tokens
        self.table = table
    }

    /// What was locked, for people.
    var names: String { resources.map(\.description).joined(separator: ", ") }

    /// Compares the token, and keeps it if it is the highest.
    ///
    /// - Throws: `StaleGrantError`; ``StorageError``.
    func admit(in transaction: any SQLTransaction) throws {
        switch placement.place {
        case .table: try table.admit(resources, token, in: transaction)
        case .row(let table, let key, let column): try admitByRow(table, key, column, in: transaction)
        }
    }

    private func admitByRow(_ table: SQL, _ key: SQL, _ column: SQL, in transaction: any SQLTransaction) throws {
        let admitted = try transaction.run(
            "UPDATE \(sql: table) SET \(sql: column) = \(token) WHERE \(sql: key) AND \(sql: column) <= \(token)"
        )
        if admitted > 0 { return }
        guard
            let kept = try transaction.row("SELECT \(sql: column) AS token FROM \(sql: table) WHERE \(sql: key)")
        else {
            throw StorageError(.rowMissing, "the row that stores the fencing token of \(names) does not exist")
        }
        let highest: FencingToken = try kept.get("token")
        // The row was made, or changed, between the two statements.
        guard highest > token else { throw StorageError(.conflict, "the row of \(names) was changed concurrently") }
        throw StaleGrantError(resource: resources[0], token: token, highestToken: highest)
    }
}
