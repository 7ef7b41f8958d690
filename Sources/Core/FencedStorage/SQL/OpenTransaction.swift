// SPDX-License-Identifier: Apache-2.0

/// Runs the statements of an open transaction.
protocol SQLRunner {
    /// Runs one statement, with the placeholders of its database.
    func answer(to statement: String, _ values: [SQLValue]) throws(StorageError) -> SQLAnswer
}

/// What a statement led to.
struct SQLAnswer {
    let rows: [SQLRow]
    /// How many rows were inserted, updated or deleted.
    let affectedRowCount: Int
}

/// A transaction that is open until its body has ended.
final class OpenTransaction: SQLTransaction {
    let dialect: SQLDialect
    private var runner: (any SQLRunner)?
    /// The first error of a statement in SQLite, which would go on after it; PostgreSQL itself refuses what follows.
    private(set) var failure: StorageError?

    init(_ dialect: SQLDialect, _ runner: any SQLRunner) {
        self.dialect = dialect
        self.runner = runner
    }

    func end() {
        runner = nil
    }

    func run(_ statement: SQL) throws(StorageError) -> Int {
        try answer(to: statement).affectedRowCount
    }

    func rows(_ query: SQL) throws(StorageError) -> [SQLRow] {
        try answer(to: query).rows
    }

    private func answer(to statement: SQL) throws(StorageError) -> SQLAnswer {
        if let failure { throw failure }
        guard let runner else {
            throw StorageError(.refused, "the transaction was used after it had ended")
        }
        let (text, values) = statement.rendered(for: dialect)
        do throws(StorageError) {
            return try runner.answer(to: text, values)
        } catch {
            if dialect == .sqlite { failure = error }
            throw error
        }
    }
}
