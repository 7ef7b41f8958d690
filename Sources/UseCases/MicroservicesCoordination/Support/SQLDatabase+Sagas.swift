// SPDX-License-Identifier: Apache-2.0

import FencedStorage
import Redlock

extension SQLDatabase {
    /// Reads, and tells errors of the database as ``SagaError``.
    func readSagas<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await SagaError.translating { try await read(body) }
    }

    /// Writes, and tells errors of the database as ``SagaError``.
    @discardableResult
    func writeSagas<Value: Sendable>(
        _ body: @escaping @Sendable (any SQLTransaction) throws -> Value
    ) async throws -> Value {
        try await SagaError.translating { try await write(body) }
    }
}

extension SQLTransaction {
    /// A row that this module never deletes.
    func requireRow(_ query: SQL, of table: String) throws(StorageError) -> SQLRow {
        guard let row = try row(query) else {
            throw StorageError(.rowMissing, "a row of \(table) was deleted: restore it")
        }
        return row
    }

}

extension SQLDialect {
    /// Binds rows under the name `given`.
    func given(_ columns: KeyValuePairs<String, String>, _ rows: [[SQLValue]]) -> JSONTable {
        JSONTable(rows: rows, as: "given", columns, for: self)
    }
}
