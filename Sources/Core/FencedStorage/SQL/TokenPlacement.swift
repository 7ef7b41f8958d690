// SPDX-License-Identifier: Apache-2.0

/// Where the highest fencing token of what is written is kept.
public struct TokenPlacement: Hashable, Sendable {
    enum Place: Hashable, Sendable {
        case table
        case row(SQL, key: SQL, token: SQL)
    }

    let place: Place

    /// In the table of tokens, by the name of the resource: one row for each name, until it is purged.
    public static let table = TokenPlacement(place: .table)

    /// In a column of the row that is guarded: the token lives and dies with its row, and costs no statement of its own.
    ///
    /// The row must be there; under a grant of a row that is not, nothing is written (``StorageError`` with `rowMissing`), so
    /// that what was deleted is not made again by a holder that comes late. The row is made by a transaction of its own, with 0
    /// in the column.
    ///
    /// - Parameters:
    ///   - table: the name of the table.
    ///   - keyColumn: the column by which the row is found, which is unique.
    ///   - key: the value in it.
    ///   - tokenColumn: the column for the token: whole numbers of 64 bits, NOT NULL.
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
