// SPDX-License-Identifier: Apache-2.0

/// The location in which an SQL database stores the highest fencing token for a write.
public struct TokenPlacement: Hashable, Sendable {
    enum Place: Hashable, Sendable {
        case table
        case row(SQL, key: SQL, token: SQL)
    }

    let place: Place

    /// The default placement, which keeps one row for each lock name in the token table.
    ///
    /// Missing rows are created, and remain until ``SQLDatabase/purgeTokens(olderThan:)`` deletes them. Every name of a
    /// lease is checked. In PostgreSQL, writes under one lease run concurrently after the first.
    public static let table = TokenPlacement(place: .table)

    /// Returns a placement that keeps the token in a column of the guarded row, so that it needs no purging.
    ///
    /// Insert the row first, in its own transaction, with a token of 0. If it is missing, the write throws
    /// ``StorageError`` with `rowMissing`, so a stale holder cannot recreate a deleted row. Only this row is checked,
    /// even for a lease on several names, and writes under one lease run serially.
    ///
    /// - Parameters:
    ///   - table: The name of the guarded table.
    ///   - keyColumn: A unique column that identifies the row.
    ///   - key: The row's value in that column.
    ///   - tokenColumn: A `NOT NULL` 64-bit integer column for the token.
    public static func row(
        of table: String,
        where keyColumn: String,
        is key: some SQLConvertible,
        tokenColumn: String
    ) -> TokenPlacement {
        TokenPlacement(
            place: .row(
                .identifier(table),
                key: "\(identifier: keyColumn) = \(key)",
                token: .identifier(tokenColumn)
            )
        )
    }
}
