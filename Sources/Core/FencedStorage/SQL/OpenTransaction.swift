// SPDX-License-Identifier: Apache-2.0

/// Runs the statements of an open transaction.
protocol SQLRunner {
    /// Runs one statement, with the placeholders of its database.
    func answer(to statement: String, _ values: [SQLValue]) throws(StorageError) -> SQLAnswer

    /// Runs statements in order, in as few round trips as the database allows.
    func answers(to statements: [SQL.Rendered]) throws(StorageError) -> [SQLAnswer]
}

extension SQLRunner {
    func answers(to statements: [SQL.Rendered]) throws(StorageError) -> [SQLAnswer] {
        try statements.map { statement throws(StorageError) in try answer(to: statement.text, statement.values) }
    }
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
        try answers(to: [statement])[0].affectedRowCount
    }

    func rows(_ query: SQL) throws(StorageError) -> [SQLRow] {
        try answers(to: [query])[0].rows
    }

    func answers(to statements: [SQL]) throws(StorageError) -> [SQLAnswer] {
        try answers(to: statements.map { $0.rendered(for: dialect) })
    }

    func answers(to statements: [SQL.Rendered]) throws(StorageError) -> [SQLAnswer] {
        if let failure { throw failure }
        guard let runner else {
            throw StorageError(.refused, "the transaction was used after it had ended")
        }
        do throws(StorageError) {
            return try runner.answers(to: statements)
        } catch {
            if dialect == .sqlite { failure = error }
            throw error
        }
    }
}
